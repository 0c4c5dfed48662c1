// Chinese texts for the message IDs of the time zone, the allow-lists and template mapping.
export default {
  variable_not_set: "服务器上没有设置环境变量 {name}，请联系运维人员，或改为直接填写密钥",
  timezone_fixed:
    "已有数据表，其中的时间按 {current} 解读，因此不能再更改时区。如需更改，请先删除所有数据表",
  timezone_unknown: "无法识别时区“{name}”，请使用 Asia/Shanghai 这样的名称",
  timezone_campaign_active: "有活动正在运行或已暂停，请先结束活动再更改时区",
  host_not_allowed: "服务器不允许访问 {host}:{port}，请让运维把它加入启动参数 --channel-hosts",
  variable_not_allowed:
    "服务器不允许读取环境变量 {name}，请让运维把它加入启动参数 --channel-secret-variables{allowed:omit}",
  secret_file_not_allowed:
    "服务器不允许读取 {path}，请让运维把 {directory} 加入启动参数 --channel-secret-dirs",
  location_not_allowed:
    "服务器不允许写入该位置[（{location}）]，请让运维把它加入启动参数 --channel-file-roots{allowed:omit}",
  channel_setting_not_allowed: "配置项 {name}：{problem}",
  connector_setting_rejected: "配置项 {key}：{problem}",
  or_path_style: "{problem}；也可以勾选“使用路径风格的地址”",
  mapping_unknown_key: "模板中没有用到数据表、字段或事件“{key}”",
  mapping_no_candidates: "“{key}”不能对应到“{choice}”：没有类型合适的可选项",
  mapping_unsuitable: "“{key}”不能对应到“{choice}”，可选：{candidates}",
  template_purchase_unconfirmed:
    "这是根据数据建议的口径。核对并确认之前，相关数字会标为“待确认”{event:omit}",
  template_amount_defined: "“{key}”已由“{event}”定义，所做的选择不生效，请修改该定义",
  template_language: "模板没有“{language}”的文案，请选择 zh 或 en",
};
