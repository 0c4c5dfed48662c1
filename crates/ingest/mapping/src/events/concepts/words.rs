//! What businesses with cards and appointments call their tables, columns and statuses.

use crate::events::words::Role;

/// Tables about something else than service and money, whichever other words they have.
pub(super) const UNRELATED_TABLE: Role = Role(
    "积分 券 库存 耗材 退款 退卡 points point reward rewards coupon coupons voucher vouchers stock \
     inventory refund refunds",
    "",
);
pub(in crate::events) const CONSUMPTION: Role = Role(
    "划扣 核销 消耗 耗卡 划卡 扣次 消课 销课 耗课 redemption redemptions redeemed deduction \
     deductions consumption package_usage pack_usage pass_usage session_usage card_usage \
     sessions_used services_given services_delivered",
    "",
);
/// Tables of service given, which are the sales of a business that has no till.
pub(super) const SERVICE_TABLE: Role = Role(
    "治疗 护理 服务记录 服务明细 上课 洗护 treatments treatment services service_log \
     service_history lessons grooming pt_sessions training_sessions",
    "",
);
pub(super) const VISIT_TABLE: Role = Role(
    "签到 入场 进场 入馆 到店 到访 打卡 门禁 check_in check_ins checkin checkins visits visit \
     attendance swipes turnstile door",
    "web site page 考勤",
);
pub(super) const BOOKING_TABLE: Role = Role(
    "预约 约课 预订 booking bookings appointment appointments reservation reservations",
    "",
);
pub(super) const TOP_UP_TABLE: Role = Role(
    "充值 储值记录 top_up top_ups topup topups recharge recharges reloads",
    "消费 话费",
);
pub(super) const CARD_TABLE: Role = Role(
    "卡 疗程 套餐 课包 储值 余额 钱包 card cards package packages pack packs passes wallet wallets \
     balance balances credit credits memberships",
    "",
);
pub(super) const LEDGER_TABLE: Role = Role(
    "流水 变动 收支 日志 log history ledger transactions movements",
    "",
);
/// Tables and columns about a customer's pets, children or cars.
pub(super) const DEPENDANT: Role = Role(
    "宠物 品种 宝宝 孩子 车辆 pet pets dog cat breed species baby child children vehicle vehicles",
    "主人 宠物主 会员 客户 顾客 owner owners parents customer customers member members clients",
);

/// Columns of visits to a site or an app.
pub(super) const ONLINE: Role = Role("积分 页面 points url page browser referrer session_id", "");
pub(super) const ARRIVAL_TIME: Role = Role(
    "入场 进场 签到 到店 check_in checkin checked_in entry entered arrival arrived",
    "最近 最后 上次 首次 last first",
);
/// Times of a row that are not the time of its service or appointment.
pub(super) const OTHER_TIME: Role = Role(
    "提交 创建 下单 购买 开卡 办卡 付款 支付 取消 更新 修改 结束 离场 离店 到期 有效期 出生 生日 created \
     submitted requested made booked purchase purchased paid cancelled canceled updated modified \
     end ends out exit expiry expires expiration birth birthday",
    "booked_for",
);
/// What one service takes from a card.
pub(super) const CONSUMED: Role = Role(
    "划扣 核销 消耗 耗卡 扣次 扣除 使用次数 redeemed deducted consumed sessions_used credits_used \
     classes_used",
    "积分 优惠 券 累计 已 points coupon discount total",
);
pub(super) const CONSUMED_AMOUNT: Role = Role(
    "划扣金额 核销金额 消耗金额 耗卡金额 消耗业绩 金额 价值 value amount price",
    "剩余 余额 原价 remaining left balance list",
);
pub(super) const CARD_NUMBER: Role = Role(
    "卡号 卡编号 疗程编号 套餐编号 课包编号 card_no card_number card_id package_id package_no pack_id \
     pack_no pass_id pass_no wallet_id",
    "",
);
pub(super) const REMAINING: Role = Role(
    "剩余次 剩余课 剩余节 剩余数量 余次 可用次 未用次 remaining left unused session_balance \
     sessions_balance",
    "金额 积分 amount value days months points credit remaining_balance balance_remaining",
);
pub(super) const TOTAL_SESSIONS: Role = Role(
    "总次 总课时 购买次 购买课时 sessions visits classes credits",
    "used redeemed taken remaining left",
);
pub(super) const USED_SESSIONS: Role = Role(
    "已用 已使用 已消 已划扣 已上 used redeemed taken",
    "金额 积分 amount value points",
);
pub(super) const EXPIRY: Role = Role(
    "有效期 到期 截止 过期 失效 expiry expires expire expiration valid_until valid_to end_date",
    "起 开始 from start",
);
pub(super) const BALANCE: Role = Role(
    "储值余额 卡余额 账户余额 =余额 余额 stored_value store_credit account_credit wallet balance \
     prepaid",
    "积分 次 课时 疗程 赠 欠 points point loyalty session sessions class classes due outstanding \
     owed owing bonus opening id",
);
/// The balance on a card that has no sessions.
pub(super) const REMAINING_VALUE: Role = Role(
    "剩余金额 remaining_value remaining_amount value_left amount_left",
    "",
);

pub(super) const CONSULTANT: Role = Role(
    "咨询师 顾问 会籍 负责人 客户经理 美容师 发型师 教练 导购 consultant advisor adviser \
     account_manager sales_rep trainer coach stylist groomer therapist",
    "是否 手机 电话 最近 上次 has phone email last",
);
pub(super) const BIRTHDAY: Role = Role("生日 出生 birthday birth birthdate dob born", "");
pub(super) const GENDER: Role = Role("性别 gender sex", "");
pub(super) const MEMBER_LEVEL: Role = Role(
    "会员等级 客户等级 等级 级别 会员类型 tier level membership_type member_type =membership \
     membership_plan =plan",
    "城市 风险 city risk fitness education income activity skill",
);
pub(super) const JOINED_ON: Role = Role(
    "入会 建档 注册 开卡 办卡 加入 joined join since signup sign_up signed_up registered \
     registration enrolled created",
    "",
);
pub(super) const HOME_STORE: Role = Role(
    "所属门店 归属门店 门店 店铺 分店 场馆 home_store home_club store club branch studio salon clinic \
     gym shop =location",
    "最近 上次 电话 地址 last credit phone address visits card",
);

pub(super) const OUTCOME: Role = Role(
    "状态 结果 出勤 status state outcome result attendance",
    "支付 付款 会员 卡 payment paid membership member card",
);
pub(super) const ATTENDED_FLAG: Role = Role("是否到店 是否签到 是否到场 attended showed_up", "");
pub(super) const NO_SHOW: Role = Role(
    "爽约 失约 未到 缺席 旷课 no_show no_shows noshow missed absent did_not_attend \
     not_attended =dna",
    "未到期 未到账 未到货 金额 次数 count fee",
);
pub(super) const VOID: Role = Role(
    "取消 撤销 撤回 作废 改约 改期 冲正 拒绝 无效 过期 失效 退卡 退款 注销 cancel cancelled canceled \
     cancellation reversed void voided denied declined rescheduled expired refunded",
    "未过期",
);
pub(super) const UPCOMING: Role = Role(
    "待 已预约 预约成功 已确认 候补 排队 未开始 booked confirmed scheduled upcoming reserved waitlist \
     waitlisted",
    "待评价 接待",
);
pub(super) const ATTENDED: Role = Role(
    "到店 到场 签到 上课 划扣 核销 履约 有效 attended arrived checked_in checked_out showed redeemed \
     used valid granted allowed ok",
    "未 not",
);
pub(super) const YES: &str = "1 true yes y 是";
pub(super) const NO: &str = "0 false no n 否";
