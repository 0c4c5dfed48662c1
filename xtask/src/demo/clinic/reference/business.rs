//! The tags of `tags/business.yaml`: judgements over the other tags. As in SQL, a comparison with
//! what is not known does not hold.

use super::tags::Tags;
use super::time::{DAY, NOW, TODAY};
use super::values::{Day, Decimal, Instant, Word};
use super::world::World;
use crate::demo::independent::days;

pub(super) fn fill(tags: &mut Tags, world: &World) {
    tags.age_band = tags.birthday.map(age_band);
    tags.city_tier = tags.city.and_then(|city| world.tiers.get(city).copied());
    tags.acquisition = tags.first_channel.map(acquisition);
    tags.lifecycle = Some(lifecycle(tags));
    tags.rfm_class = tags.lifetime_value.map(|_| rfm_class(tags));
    tags.value_tier = value_tier(tags);
    let is_customer = tags.highest_ticket.is_some() || tags.member_level.is_some();
    tags.spending_power = is_customer.then(|| spending_power(tags));
    tags.loyalty = tags.visit_days.map(|days| match days {
        1 => "一次客",
        5.. if at_least(tags.projects_tried, 3) => "忠诚客",
        _ => "复购客",
    });
    tags.marketing_sensitivity = marketing_sensitivity(tags);
    tags.churn_risk = tags.recency.map(|recency| churn_risk(tags, recency));
    tags.contact_channel = contact_channel(tags);
    tags.wecom_relation = tags.wecom_friend.map(|is_friend| relation(tags, is_friend));
    tags.reliability = tags.show_rate.map(|rate| reliability(tags, rate));
    tags.online_activity = tags.last_online_at.map(|last| online_activity(tags, last));
    tags.service_risk = tags.recency.map(|_| {
        tags.last_rating.is_some_and(|rating| rating <= 3)
            || at_least(tags.last_refund_on, Day(TODAY - 60))
            || at_least(tags.refund_share, Decimal(5_000))
    });
    tags.suggested_category = suggested_category(tags, world);
}

fn at_least<T: PartialOrd>(value: Option<T>, least: T) -> bool {
    value.is_some_and(|value| value >= least)
}

fn age_band(Day(born): Day) -> Word {
    // Who is younger than n was born after this day n years ago.
    let younger_than = |years: i64| born > days(2026 - years, 7, 1);
    let bands = [(25, "18-24"), (31, "25-30"), (41, "31-40"), (51, "41-50")];
    let band = bands.into_iter().find(|(years, _)| younger_than(*years));
    band.map_or("51+", |(_, band)| band)
}

fn acquisition(channel: Word) -> Word {
    match channel {
        "小红书" | "抖音" => "内容种草",
        "美团" | "大众点评" => "本地平台",
        "朋友圈广告" | "百度" => "付费广告",
        "转介绍" => "转介绍",
        _ => "自然到店",
    }
}

fn lifecycle(tags: &Tags) -> Word {
    match tags.recency {
        None if at_least(tags.online_actions_14d, 5) => "高潜",
        None => "潜客",
        Some(_) if at_least(tags.first_visit_on, Day(TODAY - 60)) => "新客",
        Some(..=90) => "活跃",
        Some(..=180) => "流失预警",
        Some(..=365) => "沉睡",
        Some(_) => "流失",
    }
}

fn rfm_class(tags: &Tags) -> Word {
    let is_recent = tags.recency.is_some_and(|recency| recency <= 90);
    let is_frequent = at_least(tags.treatments_365d, 3);
    let spends = at_least(tags.spend_365d, Decimal(500_000));
    match (spends, is_recent, is_frequent) {
        (true, true, true) => "重要价值客户",
        (true, true, false) => "重要发展客户",
        (true, false, true) => "重要保持客户",
        (true, false, false) => "重要挽留客户",
        (false, true, true) => "一般价值客户",
        (false, true, false) => "一般发展客户",
        (false, false, true) => "一般保持客户",
        (false, false, false) => "一般挽留客户",
    }
}

fn value_tier(tags: &Tags) -> Option<Word> {
    if tags.lifetime_value.is_none() && tags.stored_value.is_none() {
        return None;
    }
    let cents = |value: Option<Decimal<2>>| value.map_or(0, |Decimal(cents)| cents);
    let total = cents(tags.lifetime_value) + cents(tags.stored_value);
    Some(match total {
        3_000_000.. => "钻石",
        1_000_000.. => "黄金",
        300_000.. => "白银",
        _ => "普通",
    })
}

fn spending_power(tags: &Tags) -> Word {
    let has_level = |level: Word| tags.member_level == Some(level);
    if at_least(tags.highest_ticket, Decimal(900_000)) || has_level("黑金") {
        "奢"
    } else if at_least(tags.average_ticket, Decimal(250_000)) || has_level("金卡") {
        "高"
    } else if at_least(tags.average_ticket, Decimal(80_000)) || has_level("银卡") {
        "中"
    } else {
        "低"
    }
}

fn marketing_sensitivity(tags: &Tags) -> Option<Word> {
    if tags.noted_price_sensitive.is_none()
        && tags.campaign_share.is_none()
        && tags.campaigns_joined.is_none()
    {
        return None;
    }
    let (campaigns, coupons) = (tags.campaign_share, tags.coupon_share);
    let is_noted = tags.noted_price_sensitive == Some(true);
    if is_noted || at_least(campaigns, Decimal(5_000)) || at_least(coupons, Decimal(1_000)) {
        return Some("高");
    }
    let is_moved = at_least(tags.campaigns_joined, 1)
        || at_least(campaigns, Decimal(1))
        || at_least(coupons, Decimal(1));
    Some(if is_moved { "中" } else { "低" })
}

fn churn_risk(tags: &Tags, recency: i64) -> Word {
    let rhythm = tags.visit_interval_days.unwrap_or(90);
    let is_shrinking = tags.spend_growth.is_some_and(|growth| growth < Decimal(50));
    if recency > 3 * rhythm || at_least(tags.cancelled_since_visit, 2) {
        "高"
    } else if recency > 2 * rhythm || is_shrinking {
        "中"
    } else {
        "低"
    }
}

fn contact_channel(tags: &Tags) -> Option<Word> {
    match (tags.marketing_consent, tags.wecom_friend) {
        (Some(false), _) => Some("不可营销"),
        (_, Some(true)) => Some("企业微信"),
        _ if at_least(tags.last_online_at, Instant(NOW - 30 * DAY)) => Some("小程序"),
        (Some(true), _) => Some("短信"),
        _ => None,
    }
}

fn relation(tags: &Tags, is_friend: bool) -> Word {
    let month = Day(TODAY - 30);
    let is_warm = at_least(tags.wecom_last_chat_on, month) || at_least(tags.wecom_added_on, month);
    match (is_friend, at_least(tags.wecom_messages_30d, 10), is_warm) {
        (false, _, _) => "已删除",
        (true, true, _) => "亲密",
        (true, false, true) => "一般",
        (true, false, false) => "冷淡",
    }
}

fn reliability(tags: &Tags, show_rate: Decimal<4>) -> Word {
    match tags.no_shows_365d.unwrap_or_default() {
        3.. => "高爽约",
        _ if show_rate < Decimal(3_000) => "高爽约",
        1.. => "偶有爽约",
        _ if show_rate < Decimal(8_000) => "偶有爽约",
        _ => "守约",
    }
}

fn online_activity(tags: &Tags, last: Instant) -> Word {
    match tags.online_days_30d {
        Some(3..) => "高",
        Some(_) => "中",
        None if last >= Instant(NOW - 180 * DAY) => "低",
        None => "静默",
    }
}

fn suggested_category(tags: &Tags, world: &World) -> Option<Word> {
    let looked_at = tags.online_interest.and_then(|p| world.projects.get(p));
    let interest = looked_at.map(|project| project.category);
    match (interest, tags.main_category) {
        (Some(interest), Some(main)) if interest != main => Some(interest),
        (_, Some("光电")) => Some("注射"),
        (_, Some(_)) => Some("光电"),
        (_, None) if tags.skin_type == Some("敏感性") => Some("皮肤护理"),
        (interest, None) => interest,
    }
}
