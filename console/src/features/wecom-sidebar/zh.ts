// The Chinese texts of the WeCom sidebar.
import type { Translation } from "@/i18n";
import type { en } from "./en";

export const zh: Translation<typeof en> = {
  title: "客户画像",
  retry: "重试",
  outside: "请在企业微信的客户聊天中打开此页面",
  "outcome.ok": "无法保持登录状态，请允许 Cookie 后重试",
  "outcome.off": "侧边栏尚未开启，请联系管理员",
  "outcome.no_user": "你还没有访问权限。请管理员为你的企业微信账号关联一个门店顾问用户",
  "outcome.rejected": "企业微信未能确认你的员工身份",
  "outcome.unavailable": "暂时无法登录",
  noChat: "未能从企业微信获取当前客户",
  "noChat.note": "请在与单个客户的聊天中打开侧边栏。企业微信返回：{{problem}}",
  unknown: "没有这位客户的画像",
  "unknown.note": "该客户尚未导入，或不在你的数据范围内。",
  tasks: "跟进任务",
  recommendations: "推荐",
  orders: "最近订单",
  "orders.none": "暂无订单",
  full: "完整画像",
  "setup.app": "应用",
  "setup.intro": "员工在企业微信聊天侧边栏查看客户画像，仅限各自的数据范围。",
  "setup.channel": "渠道",
  "setup.channel.note": "选择向员工发送企业微信消息的渠道，侧边栏和员工登录都使用它的自建应用。",
  "setup.channel.none": "请先创建向员工发送企业微信消息的渠道",
  "setup.identifier": "external_userid 的标识类型",
  "setup.verification": "域名校验",
  "setup.verification.note":
    "填写企业微信提供的 WW_verify_….txt 文件的内容，即使测试未通过，Tagma 也会对外提供该文件：可先设置可信域名，再设置可信 IP，然后重新测试。",
  "setup.linkedOnly": "仅允许已关联企业微信账号的用户登录",
  "setup.byName":
    "未关联的门店顾问用户若恰好与某位员工的账号同名，该员工就能以其身份登录。请先关联用户，再勾选此项。",
  "setup.save": "测试并保存",
  "setup.off": "关闭侧边栏",
  "setup.saved": "连接正常，侧边栏已开启",
  "setup.suspended": "渠道已变更或删除，员工暂时无法登录。请检查后重新保存。",
  "setup.domain": "应用的可信域名还不是 {{host}}，请在企业微信管理后台设置。",
  steps: "后续步骤",
  "steps.domain": "在应用的“网页授权及 JS-SDK”中，将可信域名设为 {{host}}。",
  "steps.page": "在应用的“配置到聊天工具栏”中添加页面 {{url}}。",
  "steps.users": "为每位顾问创建门店顾问用户：填写其企业微信账号，数据范围为所在门店。",
};
