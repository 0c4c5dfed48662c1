// Chinese texts for the message IDs of access.
export default {
  tag_over_open_columns:
    "标签“{tag}”的级别为“{level:sensitivity}”，但权限更低的用户仍能查看它的来源字段：{columns:list}。请为这些字段设置相同的级别",
  tag_raises_column:
    "标签“{tag}”的敏感级别会同时隐藏它所复制的字段，这需要管理定义的权限。请不要设置级别，或请管理员提高该字段的级别",
  tags_inherit_sensitive:
    "这些标签用到了敏感数据，运营和门店顾问将看不到它们，运营主管可以看到：{tags:list}。如需开放，请提高用户的“可见敏感级别”",
  tags_inherit_restricted:
    "这些标签用到了受限数据，数据工程师、运营主管、运营和门店顾问将看不到它们，除非提高其“可见敏感级别”：{tags:list}",
  tags_inherit_identifiers:
    "这些标签用到了客户标识的明文，运营和门店顾问将看不到它们，除非有权查看明文标识：{tags:list}",
  no_authentication:
    "此服务器未开启登录认证，因此没有用户、令牌和审计日志。请运维人员使用 --auth 启动",
  grant_admin_role: "管理员角色",
  grant_permission: "“{permission:permission}”权限",
  grant_clearance: "“{clearance:sensitivity}”数据级别",
  grant_exceeds_own: "你没有{excess}，不能将其授予他人，也不能修改拥有它的用户",
  starting: "服务器正在启动，请稍后重试",
  sidebar_channel: "侧边栏需要一个向员工发送企业微信消息的渠道",
  sidebar_identifier: "请选择保存企业微信 external_userid 的标识类型",
  sidebar_off: "企业微信侧边栏未开启，或其渠道已变更。请管理员重新保存侧边栏设置",
  sidebar_verification: "请填写企业微信校验文件的内容：不超过 64 个字母或数字",
  wecom_code: "企业微信未能确认员工身份，请重新打开侧边栏",
  wecom_no_user: "没有与该企业微信账号关联、且已启用的门店顾问用户",
  invalid_wecom_user_id:
    "企业微信账号由 1 到 64 个字母、数字和 ._@- 组成，并以字母或数字开头，请从企业微信通讯录复制该员工的账号",
  wecom_user_id_in_use: "用户“{other}”已关联此企业微信账号，请先解除该关联",
  no_password: "该账号通过单点登录或令牌访问，没有密码",
  unknown_oidc_user: "该单点登录用户还没有登录过",
  token_needs_role: "只有本地用户可以创建个人令牌，请为令牌选择一个角色",
  unknown_token: "该令牌不存在{id:omit}",
  trusted_not_write_key: "只有采集密钥可以设为可信",
  token_lifetime: "令牌的有效期最长为 {limit:number} 天",
  token_outlives_creator: "新令牌的有效期不能超过当前令牌，请缩短有效期，或改用密码登录",
  reserved_user_name: "“{name}”是系统保留的名称，请换一个",
  audit_unavailable: "审计日志暂时无法写入，请稍后重试",
  author_without_access:
    "创建人“{author}”已被停用、删除或不再有触达权限。请恢复其权限，或由其他用户重新创建{problem:omit}",
  invalid_scope_expression: "数据范围有误：{problem}",
  name_not_allowed: "该名称不可用，请换一个{object:omit}{name:omit}",
  admin_only: "只有管理员可以修改{kind:kind}“{name}”",
  used_by_row_scope: "有用户的数据范围依赖它，只有管理员可以修改{object:omit}",
  scope_needs_oneid: "有数据范围的用户不能直接填写联系方式，请选择范围内的客户",
  scope_no_repository_campaign: "有数据范围的用户不能操作由代码仓库维护的活动，请在控制台另建一个",
  identifying_layer: "标签“{layer}”来自客户标识，不能用于分层，请另选一个标签",
  used_by_deliveries: "{kind:kind}“{name}”正被{users:objects}使用，请先取消或结束它们",
  hidden_outcomes: "你无权使用该活动或触达的结果，请将其移除",
  name_of_deleted_user:
    "已删除的同名用户“{user}”创建的{started:objects}仍在运行，请先结束它们，或换一个名称",
  table_above_clearance: "数据表“{table}”含有你无权查看的字段，请联系管理员操作",
  used_by_hidden: "有其他定义引用了它，请联系管理员删除",
  password_length: "密码至少 {minimum} 个字符，最长 {limit:number} 字节",
  user_named_like_scope:
    "分配给“{name}”的跟进任务只归用户“{name}”所有，包括超出其密级的活动。如果“{name}”是门店，请换一个用户名，或在任务步骤中勾选“该标签的值是门店”",
};
