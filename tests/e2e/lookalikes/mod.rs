//! Lookalike audiences and score tags, compared with a reference implementation.

mod reference;
mod scores;
