//! Customers who change their minds: each send is judged only by what they had said.

mod judge;
mod run;
mod sheets;
