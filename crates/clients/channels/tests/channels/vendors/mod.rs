//! Tests of the WeCom, WeChat and advertising kinds against their doubles.

mod accounts;
mod ads;
mod ads_tokens;
mod callbacks;
mod faults;
mod wechat;
mod wecom;
