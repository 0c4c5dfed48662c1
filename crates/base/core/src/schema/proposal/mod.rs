//! The defaults for a new table or identifier type. Imports, loads, uploads and documents all take
//! their defaults from here.

mod key_role;
mod normalization;
mod ranking;

pub use self::key_role::KeyRole;
pub use self::normalization::{
    ProposedNormalization, is_chinese_mobile, is_email_address, is_phone_number, region_of_zone,
};
pub use self::ranking::{IdentifierOutline, IdentifierRanking, IdentifierRole, rank_identifiers};
