// Chinese texts for the message IDs of the people search and of phone numbers in tasks.
export default {
  profile_template_undecided: "无法判断是否适用画像模板“{name}”：{problem}",
  people_query_too_long: "搜索内容最多 {limit:number} 个字符",
  task_phone_completed: "任务已完成，只有待跟进的任务可以查看号码",
  task_phone_opted_out: "这位客户已退订，请勿致电，可将任务记为“无需跟进”",
  task_phone_not_assignee:
    "只有任务负责人可以查看号码（自己发起的活动除外）。请联系管理员把任务分配到你的用户名，或为你设置门店的数据范围",
  task_phone_not_stored: "没有这位客户的手机号。上传数据时，请把手机号一列设为客户标识",
};
