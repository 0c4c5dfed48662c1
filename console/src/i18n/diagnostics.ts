// Chinese texts for the server's message IDs. English needs none: the server sends it.
import type { Diagnostic } from "@/api/gen/tagma/common/v1/error_pb";

type Arguments = Record<string, string | undefined>;

const KINDS: Arguments = {
  tag: "标签",
  segment: "人群",
  list: "名单",
  table: "数据表",
  column: "字段",
  template: "模板",
  view: "视图",
};

const named = (kind = "", name = "") => `${KINDS[kind] ?? kind}“${name}”`;
const subject = (a: Arguments) => named(a.kind, a.name);
const grouped = (digits = "") => Number(digits).toLocaleString("zh-CN");
/** The parser's and the type checker's own explanation exists only in English. */
const explanation = (a: Arguments) => [a.problem, a.hint].filter(Boolean).join("; ");

export const diagnostics: Record<string, (a: Arguments) => string> = {
  unknown_name: (a) => `${subject(a)}不存在${a.nearest ? `，是否想用“${a.nearest}”？` : ""}`,
  name_in_use: (a) => `${subject(a)}已存在，请换一个名称`,
  in_use: (a) => {
    const readers = (a.readers ?? "").split(", ").map((reader) => {
      const [kind, ...name] = reader.split(" ");
      return name.length > 0 ? named(kind, name.join(" ")) : reader;
    });
    return `${subject(a)}正被${readers.join("、")}引用，无法删除`;
  },
  changed_meanwhile: (a) => `${subject(a)}在你打开之后已被修改，请重新加载后再改`,
  deleted_meanwhile: (a) => `${subject(a)}在你打开之后已被删除，请另存为新的定义`,
  maintained_in_repository: (a) => `${subject(a)}由代码仓库维护，请修改其文件，或另存一份副本`,
  syntax_error: (a) =>
    a.near
      ? `第 ${a.line} 行第 ${a.column} 列“${a.near}”附近有语法错误（${explanation(a)}）`
      : `表达式不完整（${explanation(a)}）`,
  type_mismatch: (a) => `“${a.fragment}”中的类型不匹配（${explanation(a)}）`,
  invalid_time: (a) => `“${a.fragment}”中的日期或时间无效，应写作 2026-01-31 或 2026-01-31 09:30`,
  tag_in_subquery: (a) => `“${a.name}”是标签，不能用作行为的筛选条件，请单独添加一个条件`,
  segment_cycle: (a) => `人群不能引用自身：${a.path}`,
  too_many_nodes: (a) =>
    `条件和取值过多（上限 ${grouped(a.limit)} 个），请把大量取值改为标签或名单`,
  too_deep: (a) => `条件嵌套过深（上限 ${a.limit} 层）`,
  too_long: (a) => `表达式过长（上限 ${grouped(a.limit)} 字节）`,
  too_many_selections: (a) => `“前 N 名”和“随机抽样”合计最多使用 ${a.limit} 次（含引用的人群）`,
  invalid_row_scope: () => "无法计算你的数据范围，请刷新，或请管理员修正",
  empty_audience: () => "该人群中没有客户",
  unknown_person: () => "未找到该客户",
  too_many_values: (a) => `标签“${a.tag}”的取值过多，无法统计分布`,
  no_bins: (a) => `标签“${a.tag}”不是数值或时间，不能分段`,
  invalid_bin_edge: (a) => `分段边界“${a.edge}”无效`,
  bin_edges_unordered: (a) => `分段边界须从小到大，但“${a.next}”排在“${a.edge}”之后`,
  too_many_bins: (a) => `分段数须在 1 到 ${grouped(a.limit)} 之间`,
  missing_permission: (a) => `缺少“${a.permission}”权限，请联系管理员`,
  too_many_to_list: (a) => `没有导出权限时，最多只能查看前 ${grouped(a.limit)} 人`,
  unknown_value: (a) => `没有客户的标签“${a.tag}”取值为“${a.value}”`,
  overlapping_steps: (a) =>
    `同一条记录可能同时满足第 ${a.steps?.replaceAll(", ", "、")} 步及其下一步，会被重复计入`,
  missing_rows: (a) => `日志条目 ${a.entry} 已损坏，${a.shards} 个分片缺少其数据，结果可能不完整`,
};

/** Texts for the `reason` of an error that has no message ID. */
export const reasons: Arguments = {
  queue_full: "服务器繁忙，请稍后重试",
  disk_full: "服务器磁盘空间不足，暂时无法写入",
  credentials_missing: "请先登录",
  credentials_invalid: "用户名或密码不正确",
  token_expired: "登录已过期，请重新登录",
  token_revoked: "登录已失效，请重新登录",
  login_throttled: "登录失败次数过多，请稍后重试",
};

export function translateDiagnostic(diagnostic: Diagnostic): string | undefined {
  if (!Object.hasOwn(diagnostics, diagnostic.id)) return undefined;
  return diagnostics[diagnostic.id]?.(diagnostic.arguments);
}
