//! `Tags`: one person's values of all tags of the example.

use std::collections::BTreeSet;

use super::person::Person;
use super::values::{Day, Decimal, Instant, Shown, Word};
use super::world::World;
use super::{base, business, online, service, visits};

/// A field for each tag, and their names and texts.
macro_rules! tags {
    ($($name:ident: $value:ty,)*) => {
        /// Values by tag; `None` is no value.
        #[derive(Debug, Default)]
        pub(in crate::demo::clinic) struct Tags {
            $(pub(super) $name: Option<$value>,)*
        }

        impl Tags {
            /// The tags' names.
            pub(in crate::demo::clinic) const NAMES: &'static [&'static str] =
                &[$(stringify!($name)),*];

            /// Values in the order of the names, as fields of CSV; no value is no text.
            pub(in crate::demo::clinic) fn texts(&self) -> Vec<String> {
                vec![$(self.$name.as_ref().map(Shown::shown).unwrap_or_default()),*]
            }
        }
    };
}

tags! {
    gender: Word,
    birthday: Day,
    city: Word,
    skin_type: Word,
    member_level: Word,
    stored_value: Decimal<2>,
    sessions_left: i64,
    marketing_consent: bool,
    first_channel: Word,
    first_touch_on: Day,
    consultant: Word,
    wecom_friend: bool,

    first_visit_on: Day,
    recency: i64,
    visit_days: i64,
    treatments_365d: i64,
    lifetime_value: Decimal<2>,
    spend_365d: Decimal<2>,
    spend_growth: Decimal<2>,
    average_ticket: Decimal<2>,
    highest_ticket: Decimal<2>,
    visit_interval_days: i64,
    coupon_share: Decimal<4>,
    campaign_share: Decimal<4>,
    last_refund_on: Day,
    refund_share: Decimal<4>,
    satisfaction: Decimal<2>,
    last_rating: i64,
    main_project: Word,
    main_category: Word,
    projects_tried: i64,
    projects_had: BTreeSet<Word>,
    cycle_due_days: i64,

    show_rate: Decimal<4>,
    no_shows_365d: i64,
    last_no_show_on: Day,
    cancelled_since_visit: i64,
    next_appointment_at: Instant,
    booking_way: Word,
    wecom_added_on: Day,
    wecom_last_chat_on: Day,
    wecom_messages_30d: i64,
    wecom_intent: Word,
    noted_price_sensitive: bool,

    last_online_at: Instant,
    online_days_30d: i64,
    online_actions_14d: i64,
    online_consults: i64,
    online_interest: Word,
    seen_then_bought: i64,
    unused_coupon_on: Day,
    campaigns_joined: i64,
    projects_shared: i64,
    active_slot: Word,

    age_band: Word,
    city_tier: Word,
    acquisition: Word,
    lifecycle: Word,
    rfm_class: Word,
    value_tier: Word,
    spending_power: Word,
    loyalty: Word,
    marketing_sensitivity: Word,
    churn_risk: Word,
    contact_channel: Word,
    wecom_relation: Word,
    reliability: Word,
    online_activity: Word,
    service_risk: bool,
    suggested_category: Word,
}

impl Tags {
    /// All tags of a person.
    pub(in crate::demo::clinic) fn new(world: &World, person: &Person) -> Self {
        let mut tags = Self::default();
        base::fill(&mut tags, world, person);
        visits::fill(&mut tags, world, person);
        service::fill(&mut tags, person);
        online::fill(&mut tags, person);
        business::fill(&mut tags, world);
        tags
    }
}

/// How many different things there are; none is no value.
pub(super) fn distinct<T: Ord>(things: impl Iterator<Item = T>) -> Option<i64> {
    let different: BTreeSet<T> = things.collect();
    some_count(different.len())
}

/// A count; of nothing it is no value.
pub(super) fn some_count(count: usize) -> Option<i64> {
    (count > 0).then_some(count as i64)
}
