//! Coupon pools: uploaded codes, of which each goes to at most one message.
//!
//! The ledgers are the authority on which codes are issued, so a code is reserved in the commit
//! that records its batch.

mod holders;
mod pools;
mod record;
mod redemption;
mod stock;
mod supply;
mod upload;

pub use self::holders::{CouponHolder, HolderPage, HolderQuery};
pub use self::pools::{CouponCounts, CouponNeed, CouponPool, CouponUpload};
pub use self::record::pool_key;
pub(crate) use self::record::{CodeNumber, IssuedCodes, sample_code, use_key};
pub use self::redemption::{CouponResult, CouponValue};
pub(crate) use self::stock::Coupons;
pub(crate) use self::supply::{MessageCodes, Shortage, Supply};
pub use self::upload::{AddedCoupons, UPLOAD_CODES_MAX, check_codes};
