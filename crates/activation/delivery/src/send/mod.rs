//! Sends: composing messages, the gate, calls to the service, receipts, and dry runs.

mod call;
mod callback;
mod compose;
mod delays;
mod gate;
mod ids;
mod plan;
mod preview;
mod receipts;
mod reserve;
mod sender;
mod service_checks;
mod values;
mod vetoes;
mod withdraw;

pub(crate) use self::compose::Composer;
pub(crate) use self::receipts::ReceiptPoller;
pub(crate) use self::sender::Sender;
pub(crate) use self::values::PerMessage;
