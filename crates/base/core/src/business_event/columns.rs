//! The names of the columns that a business event has besides its properties.

/// The time of the line.
pub const TS: &str = "ts";
/// The event's name.
pub const EVENT: &str = "event";
/// The source's name.
pub const SOURCE: &str = "source";
/// The key of the occurrence; NULL if the line is an occurrence of its own.
pub const OCCURRENCE: &str = "occurrence";
/// The original status, as text.
pub const STATUS: &str = "status";
/// Whether the line is a refund line.
pub const IS_REFUND: &str = "is_refund";
/// The amount paid; NULL on refund lines.
pub const AMOUNT: &str = "amount";
/// The amount refunded: zero or positive.
pub const REFUND: &str = "refund";
/// `coalesce(amount, 0) - refund`.
pub const NET_AMOUNT: &str = "net_amount";
/// Only with `Lines::All`: the name of the status class, `unclassified` or `no_time`.
pub const CLASS: &str = "class";
/// Only with `Lines::All`: whether the line is in the event's view.
pub const IS_COUNTED: &str = "is_counted";
/// Only with `Lines::All`: whether any lookup has no row for the line.
pub const IS_UNMATCHED: &str = "is_unmatched";

/// The columns that exist only if the event has an amount.
pub const AMOUNTS: [&str; 3] = [AMOUNT, REFUND, NET_AMOUNT];

/// The names that a property cannot have.
pub const RESERVED: [&str; 12] = [
    TS,
    EVENT,
    SOURCE,
    OCCURRENCE,
    STATUS,
    IS_REFUND,
    AMOUNT,
    REFUND,
    NET_AMOUNT,
    CLASS,
    IS_COUNTED,
    IS_UNMATCHED,
];
