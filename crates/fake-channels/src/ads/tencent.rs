//! A double of Tencent Ads' customer file audiences.

use std::collections::BTreeSet;

use serde_json::json;

use super::upload::{ACCOUNT_ID, Audience, Parts, TOKEN, member, respond};
use crate::{
    Quotas, Request, Response, Service,
    fields::{Coded, require, text},
};

/// The double's own code for a bad request.
const BAD_REQUEST: i64 = 99_999;

/// The state of an advertiser.
#[derive(Debug, Default)]
pub struct TencentAds {
    /// The audiences. The ID of each is its index plus 1.
    pub audiences: Vec<Audience>,
    /// The clock.
    pub quotas: Quotas,
    nonces: BTreeSet<String>,
    is_token_expired: bool,
}

impl TencentAds {
    fn route(&mut self, request: &Request) -> Coded {
        require(request.parameter("access_token") == TOKEN, 11002)?;
        require(!self.is_token_expired, 11000)?;
        let number = |name: &str| request.parameter(name).parse::<u64>().unwrap_or(0);
        require(
            number("timestamp").abs_diff(self.quotas.now()) <= 300,
            BAD_REQUEST,
        )?;
        let nonce = request.parameter("nonce");
        require(
            (1..=32).contains(&nonce.len()) && self.nonces.insert(nonce.into()),
            BAD_REQUEST,
        )?;
        match (request.method.as_str(), request.path.as_str()) {
            ("GET", "/custom_audiences/get") => {
                require(number("account_id") == ACCOUNT_ID, 11014)?;
                let (page, size) = (number("page") as usize, number("page_size") as usize);
                require(page >= 1 && (1..=100).contains(&size), BAD_REQUEST)?;
                let page = self
                    .audiences
                    .iter()
                    .zip(1..)
                    .skip((page - 1) * size)
                    .take(size);
                let list =
                    page.map(|(audience, id)| json!({"audience_id": id, "name": audience.name}));
                Ok(json!({"list": list.collect::<Vec<_>>()}))
            }
            ("POST", "/custom_audiences/add") => {
                let body = request.json();
                let name = text(&body["name"]);
                require(body["account_id"] == ACCOUNT_ID, 11014)?;
                require(
                    body["type"] == "CUSTOMER_FILE" && name.len() <= 32,
                    BAD_REQUEST,
                )?;
                require(
                    self.audiences.iter().all(|other| other.name != name),
                    BAD_REQUEST,
                )?;
                self.audiences.push(Audience::named(name));
                Ok(json!({"audience_id": self.audiences.len()}))
            }
            ("POST", "/custom_audience_files/add") => {
                self.apply_file(request).ok_or(BAD_REQUEST)?;
                Ok(json!({"custom_audience_file_id": self.nonces.len()}))
            }
            _ => Err(BAD_REQUEST),
        }
    }

    fn apply_file(&mut self, request: &Request) -> Option<()> {
        let parts = Parts::of(request)?;
        let (id_type, operation) = (parts.text("user_id_type"), parts.text("operation_type"));
        let lines = parts.text("file").lines();
        let members: Vec<_> = lines
            .map(|hash| member(id_type, hash, 32))
            .collect::<Option<_>>()?;
        let is_valid = parts.text("account_id") == ACCOUNT_ID.to_string()
            && ["HASH_MOBILE_PHONE", "HASH_IDFA", "HASH_IMEI", "HASH_OAID"].contains(&id_type)
            && ["APPEND", "REDUCE"].contains(&operation)
            && !members.is_empty();
        let index = parts
            .text("audience_id")
            .parse::<usize>()
            .ok()?
            .checked_sub(1)?;
        let audience = self.audiences.get_mut(index).filter(|_| is_valid)?;
        audience.change(operation == "APPEND", members);
        Some(())
    }
}

impl Service for TencentAds {
    fn handle(&mut self, request: &Request) -> Response {
        respond(self.route(request))
    }

    fn rate_limited(&self) -> Response {
        respond(Err(11017))
    }

    fn expire_tokens(&mut self) {
        self.is_token_expired = true;
    }
}
