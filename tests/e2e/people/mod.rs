//! People as records and operators make them, against an oracle of plain collections: who has which
//! row, at every readable index.

mod lists;
mod oracle;
mod profile;
mod random;
mod rows;
mod wrong_merges;
