# The display names of what a part can wait for, and of the keys of `--map`.
members: {zh: 会员档案, en: Member list}
purchase: {zh: 收银或订单, en: Receipts or orders}
consumption: {zh: 划扣或核销记录, en: Services given}
visit: {zh: 到店记录, en: Visits}
booking: {zh: 预约记录, en: Bookings}
amount: {zh: 金额, en: Amount}
product: {zh: 项目或商品名称, en: Product name}
category: {zh: 分类, en: Category}
store: {zh: 门店, en: Store}
no_show: {zh: 爽约状态, en: No-show status}
name: {zh: 姓名, en: Name}
consent: {zh: 营销授权, en: Marketing consent}
balance: {zh: 储值余额, en: Stored-value balance}
remaining_sessions: {zh: 剩余次数, en: Remaining sessions}
sessions_expiry: {zh: 疗程有效期, en: Expiry of sessions}
consultant: {zh: 顾问, en: Consultant}
birthday: {zh: 生日, en: Birthday}
gender: {zh: 性别, en: Gender}
member_level: {zh: 会员等级, en: Member level}
joined_on: {zh: 入会日期, en: Joined on}
home_store: {zh: 归属门店, en: Home store}
layer: {zh: 客户分层, en: Customer layer}
