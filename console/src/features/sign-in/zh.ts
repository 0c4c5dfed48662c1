// Chinese texts of the sign-in.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "登录",
  user: "用户名",
  password: "密码",
  submit: "登录",
  provider: "使用单点登录",
  or: "或",
  forgot: "忘记密码？请联系管理员重置。",
  "again.title": "登录已失效",
  "again.note": "重新登录即可继续，当前页面的内容不会丢失。",
  "again.leave": "退出登录",
  "error.wrong": "用户名或密码错误。",
  "error.disabled": "该账号已停用，请联系管理员。",
  "error.throttled_other": "失败次数过多，请 {{count}} 秒后再试。",
  "error.cookies":
    "浏览器未能保存登录状态。请允许本站使用 Cookie；如有 https:// 地址，请改用该地址。",
  "outcome.no_role": "你的账号在 Tagma 中没有角色，请联系管理员开通。",
  "outcome.expired": "单点登录已超时，请重试。",
  "outcome.unavailable": "暂时无法连接身份认证服务或集群，请稍后重试。",
  "outcome.rejected": "单点登录未通过，管理员可在服务器日志中查看原因。",
};
