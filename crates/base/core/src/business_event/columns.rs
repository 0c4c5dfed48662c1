//! The names of the columns that a business event has besides its properties.

/// The time of the line.
pub const TS: &str = "ts";
/// The business event's name.
pub const EVENT: &str = "event";
/// The name of the event's source that the line comes from.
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
/// The sum of `amount` over the occurrence's counted lines, over all time. It is read only by
/// name, and a property of this name replaces it.
pub const ORDER_AMOUNT: &str = "order_amount";
/// Whether the line is an adjustment line. It exists if a source has `lines`, and a property of
/// this name replaces it.
pub const IS_ADJUSTMENT: &str = "is_adjustment";
/// Only with `Lines::All`: the name of the status class, `unclassified`, `no_time`, `yielded` or
/// `order_not_counted`.
pub const CLASS: &str = "class";
/// Only with `Lines::All`: whether the line is in the event's view.
pub const IS_COUNTED: &str = "is_counted";
/// Only with `Lines::All`: whether any lookup has no row for the line.
pub const IS_UNMATCHED: &str = "is_unmatched";
/// Only with `Lines::All`: whether a refund line's order is present in its source. NULL on other
/// lines, and if the refunds have no `occurrence`.
pub const HAS_ORDER: &str = "_has_order";
/// Only with `Lines::All`: whether a refund line's order counts. NULL where [`HAS_ORDER`] is NULL.
pub const HAS_COUNTED_ORDER: &str = "_has_counted_order";

/// The property of a booking that says whether the customer did not come.
pub const NO_SHOW: &str = "no_show";

/// The columns that exist only if the event has an amount.
pub const AMOUNTS: [&str; 3] = [AMOUNT, REFUND, NET_AMOUNT];

/// The names that a property cannot have.
pub const RESERVED: [&str; 14] = [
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
    HAS_ORDER,
    HAS_COUNTED_ORDER,
];
