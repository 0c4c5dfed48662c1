//! A double of Meta's custom audiences.

use serde_json::{Value, json};

use super::upload::{ACCOUNT_ID, Audience, TOKEN, member};
use crate::{
    Request, Response, Service,
    fields::{Coded, require, text},
};

const BAD_PARAMETER: i64 = 100;
const TERMS_NOT_ACCEPTED: i64 = 1_870_090;
const DELETED: i64 = 1_487_366;

/// The state of an ad account.
#[derive(Debug, Default)]
pub struct MetaAds {
    /// The audiences. The ID of each is its index plus 1.
    pub audiences: Vec<Audience>,
    /// Whether the account has yet to accept the Custom Audience terms.
    pub lacks_terms: bool,
    is_token_expired: bool,
}

impl MetaAds {
    fn route(&mut self, request: &Request) -> Coded {
        require(
            request.parameter("access_token") == TOKEN && !self.is_token_expired,
            190,
        )?;
        let form = request.form();
        let field = |name: &str| form.get(name).map_or("", String::as_str);
        let (node, edge) = request.path[1..].split_once('/').ok_or(BAD_PARAMETER)?;
        require(edge == "users" || node == format!("act_{ACCOUNT_ID}"), 200)?;
        match (request.method.as_str(), edge) {
            ("GET", "customaudiences") => Ok(self.list(request)),
            ("POST", "customaudiences") => {
                require(!self.lacks_terms, TERMS_NOT_ACCEPTED)?;
                require(field("subtype") == "CUSTOM", BAD_PARAMETER)?;
                require(
                    field("customer_file_source") == "USER_PROVIDED_ONLY",
                    BAD_PARAMETER,
                )?;
                self.audiences.push(Audience::named(field("name")));
                Ok(json!({"id": self.audiences.len().to_string()}))
            }
            (method @ ("POST" | "DELETE"), "users") => {
                let members = members(field("payload")).ok_or(BAD_PARAMETER)?;
                let count = members.len();
                require((1..=10_000).contains(&count), BAD_PARAMETER)?;
                let index = node.parse::<usize>().ok().and_then(|id| id.checked_sub(1));
                let audience = index.and_then(|index| self.audiences.get_mut(index));
                audience.ok_or(DELETED)?.change(method == "POST", members);
                Ok(json!({"audience_id": node, "num_received": count, "num_invalid_entries": 0}))
            }
            _ => Err(BAD_PARAMETER),
        }
    }

    fn list(&self, request: &Request) -> Value {
        let start: usize = request.parameter("after").parse().unwrap_or(0);
        let limit: usize = request.parameter("limit").parse().unwrap_or(25);
        let page = self.audiences.iter().zip(1_u64..).skip(start).take(limit);
        let page = page.map(|(audience, id)| json!({"id": id.to_string(), "name": audience.name}));
        let end = start + limit;
        let next = (end < self.audiences.len()).then_some("next page");
        let paging = json!({"cursors": {"after": end.to_string()}, "next": next});
        json!({"data": page.collect::<Vec<_>>(), "paging": paging})
    }
}

fn members(payload: &str) -> Option<Vec<String>> {
    let payload: Value = serde_json::from_str(payload).ok()?;
    let id_type = payload["schema"][0]
        .as_str()
        .filter(|key| ["EMAIL", "PHONE"].contains(key))?;
    payload["data"]
        .as_array()?
        .iter()
        .map(|row| member(id_type, text(&row[0]), 64))
        .collect()
}

/// The message quotes the token, so that tests notice a client that passes it on.
fn error(code: i64) -> Response {
    let (code, subcode) = match code {
        TERMS_NOT_ACCEPTED => (200, Some(code)),
        DELETED => (BAD_PARAMETER, Some(code)),
        _ => (code, None),
    };
    let error = json!({"code": code, "error_subcode": subcode, "message": TOKEN});
    Response::json(&json!({"error": error})).with_status(400)
}

impl Service for MetaAds {
    fn handle(&mut self, request: &Request) -> Response {
        self.route(request)
            .map_or_else(error, |body| Response::json(&body))
    }

    fn rate_limited(&self) -> Response {
        error(80003)
    }

    fn expire_tokens(&mut self) {
        self.is_token_expired = true;
    }
}
