//! A double of WeCom: customer tags, group and welcome messages, messages to staff and contacts.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::{
    Quotas, Request, Response, Service, TokenState, Tokens,
    fields::{Coded, require, text, texts},
};

/// The ID of the corporation.
pub const CORP_ID: &str = "ww-fake-corp";
/// The secret of its app.
pub const SECRET: &str = "wecom-app-secret";
/// The ID of its app.
pub const AGENT_ID: u64 = 1_000_002;

/// The ticket with which the app signs pages for the JS-SDK.
pub const AGENT_TICKET: &str = "agent-ticket";

const BAD_PARAMETER: i64 = 40058;

/// The state of a corporation.
#[derive(Debug, Default)]
pub struct Wecom {
    /// The staff's user IDs.
    pub staff: BTreeSet<String>,
    /// Setting: the code of every call for a staff member, such as 60021 outside the app's scope.
    pub staff_codes: BTreeMap<String, i64>,
    /// Setting: IDs that fail a whole group message with 40096, and are not named in the reply.
    pub invalid_customers: BTreeSet<String>,
    /// Setting: the staff who have confirmed their tasks, although the results do not show it yet.
    pub sending_staff: BTreeSet<String>,
    /// The tag IDs on each pair of a staff member and a customer.
    pub pairs: BTreeMap<(String, String), BTreeSet<String>>,
    /// Further fields of a pair, such as `remark`, `state`, `add_way` and `createtime`.
    pub details: BTreeMap<(String, String), Value>,
    /// The group and name of each tag, by ID.
    pub tags: BTreeMap<String, (String, String)>,
    /// The group messages. The ID of each is `msg` and its index.
    pub tasks: Vec<GroupMessage>,
    /// The recipient and text of each message that reached a staff member.
    pub staff_messages: Vec<(String, String)>,
    /// The pairs of a resigned staff member and a customer who has no successor yet.
    pub unassigned: BTreeSet<(String, String)>,
    /// The customer of each welcome code, and when it was issued, in seconds since 1970.
    welcome_codes: BTreeMap<String, (String, u64)>,
    /// The request of the welcome message that each customer has received.
    pub welcomes: BTreeMap<String, Value>,
    /// The visitor of each unused sign-in code. A visitor who is not in `staff` is an outsider.
    pub sign_in_codes: BTreeMap<String, String>,
    /// The issued tokens.
    pub tokens: Tokens,
    /// The clock and the rate limits.
    pub quotas: Quotas,
    /// When each body of a message to staff was accepted.
    accepted_bodies: BTreeMap<Vec<u8>, u64>,
}

/// A group message.
#[derive(Debug, Clone)]
pub struct GroupMessage {
    /// The body of the request that created it.
    pub request: Value,
    /// The time of creation, in seconds since 1970.
    pub created: u64,
    /// WeCom's status for each pair of a staff member and a customer. 1: sent.
    pub results: BTreeMap<(String, String), u8>,
    /// Whether it was cancelled. Staff can no longer send it, and it has no readable results.
    pub is_cancelled: bool,
}

impl Wecom {
    /// Adds a staff member and their customers.
    pub fn add_contacts(&mut self, staff: &str, customers: &[&str]) {
        self.staff.insert(staff.to_owned());
        for customer in customers {
            self.pairs
                .entry((staff.to_owned(), (*customer).to_owned()))
                .or_default();
        }
    }

    /// Removes a staff member, whose customers then wait for a successor.
    pub fn resign(&mut self, staff: &str) {
        self.staff.remove(staff);
        let pairs = self.pairs.keys().filter(|pair| pair.0 == staff);
        self.unassigned.extend(pairs.cloned());
        self.pairs.retain(|pair, _| pair.0 != staff);
    }

    /// The `WelcomeCode` for the callback about a new customer.
    pub fn issue_welcome_code(&mut self, customer: &str) -> String {
        let code = format!("welcome{}", self.welcome_codes.len());
        let issued = (customer.to_owned(), self.quotas.now());
        self.welcome_codes.insert(code.clone(), issued);
        code
    }

    /// The pairs that have the tag `id`, each as `staff/customer`.
    pub fn tagged(&self, id: &str) -> Vec<String> {
        let tagged = self.pairs.iter().filter(|(_, tags)| tags.contains(id));
        tagged
            .map(|((staff, customer), _)| format!("{staff}/{customer}"))
            .collect()
    }

    /// Lets all staff confirm all group messages that are not cancelled.
    pub fn confirm_tasks(&mut self) {
        let tasks = self.tasks.iter_mut().filter(|task| !task.is_cancelled);
        let results = tasks.flat_map(|task| &mut task.results);
        for (pair, status) in results.filter(|(_, status)| **status == 0) {
            *status = if !self.pairs.contains_key(pair) {
                2
            } else if self.quotas.admit(&pair.1, 30, 30 * crate::quota::DAY) {
                1
            } else {
                3
            };
        }
    }

    fn route(&mut self, request: &Request) -> Coded {
        let path = request.path.as_str();
        if path == "/gettoken" {
            require(request.parameter("corpid") == CORP_ID, 40013)?;
            require(request.parameter("corpsecret") == SECRET, 40001)?;
            return Ok(json!({"access_token": self.tokens.issue(), "expires_in": 7200}));
        }
        match self.tokens.check(request.parameter("access_token")) {
            TokenState::Valid => {}
            TokenState::Expired => return Err(42001),
            TokenState::Unknown => return Err(40014),
        }
        require(self.quotas.admit(path, 10_000, 60), 45009)?;
        require(self.quotas.admit(path, 150_000, 3_600), 45009)?;
        let body = request.json();
        match (
            request.method.as_str(),
            path.trim_start_matches("/externalcontact"),
        ) {
            ("GET", "/get_follow_user_list") => {
                let staff = self.staff.iter();
                let usable = staff.filter(|id| !self.staff_codes.contains_key(*id));
                Ok(json!({"follow_user": Vec::from_iter(usable)}))
            }
            ("GET", "/get") => self.describe_customer(request),
            ("POST", "/batch/get_by_user") => self.list_contacts(&body),
            ("POST", "/get_corp_tag_list") => {
                let names: BTreeSet<_> = self.tags.values().map(|(group, _)| group).collect();
                let groups: Vec<_> = names.into_iter().map(|name| self.tag_group(name)).collect();
                Ok(json!({"tag_group": groups}))
            }
            ("POST", "/get_unassigned_list") => self.list_unassigned(&body),
            ("POST", "/send_welcome_msg") => self.welcome(body),
            ("POST", "/add_corp_tag") => self.add_tag(&body),
            ("POST", "/mark_tag") => self.mark_tag(&body),
            ("POST", "/add_msg_template") => self.add_task(body),
            ("POST", "/cancel_groupmsg_send") => {
                let index = self.task_index(&body)?;
                self.tasks[index].is_cancelled = true;
                Ok(json!({}))
            }
            ("POST", "/get_groupmsg_list_v2") => self.list_tasks(&body),
            ("POST", "/get_groupmsg_task") => self.list_senders(&body),
            ("POST", "/get_groupmsg_send_result") => self.list_results(&body),
            ("GET", "/auth/getuserinfo") => {
                let visitor = self
                    .sign_in_codes
                    .remove(request.parameter("code"))
                    .ok_or(40029)?;
                let field = if self.staff.contains(&visitor) {
                    "userid"
                } else {
                    "openid"
                };
                Ok(json!({field: visitor}))
            }
            ("GET", "/ticket/get") => {
                require(request.parameter("type") == "agent_config", BAD_PARAMETER)?;
                Ok(json!({"ticket": AGENT_TICKET, "expires_in": 7200}))
            }
            ("GET", "/agent/get") => {
                require(request.parameter("agentid") == AGENT_ID.to_string(), 301002)?;
                Ok(json!({"agentid": AGENT_ID, "close": 0, "redirect_domain": "crm.example.com"}))
            }
            ("POST", "/message/send") => self.send_to_staff(&body, &request.body),
            _ => Err(48002),
        }
    }

    fn check_staff(&self, staff: &str) -> Result<(), i64> {
        require(self.staff.contains(staff), 60111)?;
        self.staff_codes
            .get(staff)
            .map_or(Ok(()), |code| Err(*code))
    }

    fn list_contacts(&self, body: &Value) -> Coded {
        let staff = texts(&body["userid_list"]);
        require((1..=100).contains(&staff.len()), BAD_PARAMETER)?;
        let pairs = self
            .pairs
            .keys()
            .filter(|(id, _)| staff.contains(&id.as_str()));
        let entries = pairs.map(|pair| {
            let mut info = self.follow_info(pair);
            info["tag_id"] = json!(self.pairs[pair]);
            json!({"external_contact": customer_info(&pair.1), "follow_info": info})
        });
        page(body, "external_contact_list", 100, entries.collect())
    }

    /// These pages have two entries, so that clients must follow them.
    fn list_unassigned(&self, body: &Value) -> Coded {
        let pairs = self.unassigned.iter();
        let entries =
            pairs.map(|(staff, id)| json!({"handover_userid": staff, "external_userid": id}));
        let position = json!({"cursor": body["cursor"], "limit": 2});
        page(&position, "info", 2, entries.collect())
    }

    fn welcome(&mut self, body: Value) -> Coded {
        let issued = self.welcome_codes.get(text(&body["welcome_code"]));
        let (customer, time) = issued.cloned().ok_or(41050)?;
        require(self.quotas.now() <= time + 20, 41050)?;
        require(!self.welcomes.contains_key(&customer), 41051)?;
        require(text(&body["text"]["content"]).len() <= 4_000, 45002)?;
        self.welcomes.insert(customer, body);
        Ok(json!({}))
    }

    fn follow_info(&self, pair: &(String, String)) -> Value {
        let info = self.details.get(pair).cloned();
        let mut info = info.unwrap_or_else(|| json!({"createtime": 1_700_000_000}));
        info["userid"] = json!(pair.0);
        info
    }

    /// WeCom's pages have 500 staff members. These have one, so that clients must follow them.
    fn describe_customer(&self, request: &Request) -> Coded {
        let id = request.parameter("external_userid");
        let pairs = self.pairs.iter().filter(|(pair, _)| pair.1 == id);
        let entries = Vec::from_iter(pairs.map(|(pair, tags)| {
            let mut info = self.follow_info(pair);
            info["tags"] = tags
                .iter()
                .map(|id| json!({"tag_id": id, "type": 1}))
                .collect();
            info
        }));
        require(!entries.is_empty(), 84061)?;
        let position = json!({"cursor": request.parameter("cursor"), "limit": 1});
        let mut reply = page(&position, "follow_user", 1, entries)?;
        reply["external_contact"] = customer_info(id);
        Ok(reply)
    }

    fn tag_group(&self, name: &str) -> Value {
        let tags = self.tags.iter().filter(|(_, (group, _))| group == name);
        let tags: Vec<_> = tags
            .map(|(id, (_, name))| json!({"id": id, "name": name}))
            .collect();
        json!({"group_id": format!("group-{name}"), "group_name": name, "tag": tags})
    }

    fn add_tag(&mut self, body: &Value) -> Coded {
        let (group, name) = (text(&body["group_name"]), text(&body["tag"][0]["name"]));
        let is_valid = |name: &str| (1..=30).contains(&name.chars().count());
        require(is_valid(group) && is_valid(name), BAD_PARAMETER)?;
        let tag = (group.to_owned(), name.to_owned());
        require(self.tags.values().all(|other| *other != tag), 40071)?;
        self.tags
            .insert(format!("et{:016x}", rand::random::<u64>()), tag);
        Ok(json!({"tag_group": self.tag_group(group)}))
    }

    fn mark_tag(&mut self, body: &Value) -> Coded {
        let (add, remove) = (texts(&body["add_tag"]), texts(&body["remove_tag"]));
        require(add.len() + remove.len() > 0, BAD_PARAMETER)?;
        require(
            add.iter()
                .chain(&remove)
                .all(|id| self.tags.contains_key(*id)),
            40068,
        )?;
        let (staff, customer) = (text(&body["userid"]), text(&body["external_userid"]));
        self.check_staff(staff)?;
        let tags = self
            .pairs
            .get_mut(&(staff.to_owned(), customer.to_owned()))
            .ok_or(84061)?;
        tags.retain(|id| !remove.contains(&id.as_str()));
        tags.extend(add.into_iter().map(str::to_owned));
        Ok(json!({}))
    }

    fn add_task(&mut self, body: Value) -> Coded {
        let (customers, sender) = (texts(&body["external_userid"]), text(&body["sender"]));
        require(
            customers.len() <= 10_000 && body["chat_type"] == "single",
            BAD_PARAMETER,
        )?;
        require(!customers.is_empty() || !sender.is_empty(), BAD_PARAMETER)?;
        require(text(&body["text"]["content"]).len() <= 4_000, 45002)?;
        let link = &body["attachments"][0]["link"];
        require(
            link.is_null() || (1..=128).contains(&text(&link["title"]).len()),
            BAD_PARAMETER,
        )?;
        if !sender.is_empty() {
            self.check_staff(sender)?;
        }
        let is_invalid = |id: &&str| self.invalid_customers.contains(*id);
        require(!customers.iter().any(is_invalid), 40096)?;
        // One staff member gets the task for each customer. No list means all customers.
        let listed: BTreeSet<_> = customers.iter().copied().collect();
        let senders: BTreeMap<&str, &str> = self
            .pairs
            .keys()
            .filter(|(staff, _)| sender.is_empty() || staff == sender)
            .filter(|(_, customer)| listed.is_empty() || listed.contains(customer.as_str()))
            .map(|(staff, customer)| (customer.as_str(), staff.as_str()))
            .collect();
        require(!senders.is_empty(), 41048)?;
        let rejected: Vec<_> = customers
            .iter()
            .filter(|id| !senders.contains_key(**id))
            .collect();
        let reply = json!({"msgid": format!("msg{}", self.tasks.len()), "fail_list": rejected});
        let results = senders
            .into_iter()
            .map(|(id, staff)| ((staff.into(), id.into()), 0))
            .collect();
        self.tasks.push(GroupMessage {
            request: body,
            created: self.quotas.now(),
            results,
            is_cancelled: false,
        });
        Ok(reply)
    }

    fn list_tasks(&self, body: &Value) -> Coded {
        let [start, end] = ["start_time", "end_time"].map(|key| body[key].as_u64().unwrap_or(0));
        require(
            start < end && end - start <= 31 * crate::quota::DAY,
            BAD_PARAMETER,
        )?;
        let tasks = self.tasks.iter().enumerate();
        let tasks = tasks.filter(|(_, task)| (start..=end).contains(&task.created));
        let entries = tasks.map(|(index, task)| {
            json!({
                "msgid": format!("msg{index}"),
                "create_time": task.created,
                "text": task.request["text"],
                "attachments": task.request["attachments"],
            })
        });
        page(body, "group_msg_list", 100, entries.collect())
    }

    fn task_index(&self, body: &Value) -> Result<usize, i64> {
        let index = text(&body["msgid"])
            .strip_prefix("msg")
            .and_then(|n| n.parse::<usize>().ok());
        let index = index.filter(|index| *index < self.tasks.len());
        let index = index.ok_or(BAD_PARAMETER)?;
        require(!self.tasks[index].is_cancelled, 41093)?;
        Ok(index)
    }

    fn task(&self, body: &Value) -> Result<&GroupMessage, i64> {
        Ok(&self.tasks[self.task_index(body)?])
    }

    fn list_senders(&self, body: &Value) -> Coded {
        let results = self.task(body)?.results.iter();
        let senders: BTreeMap<_, _> = results
            .map(|((staff, _), status)| (staff, *status != 0 || self.sending_staff.contains(staff)))
            .collect();
        let entries = senders
            .iter()
            .map(|(id, is_sent)| json!({"userid": id, "status": 2 * u8::from(*is_sent)}));
        page(body, "task_list", 1_000, entries.collect())
    }

    fn list_results(&self, body: &Value) -> Coded {
        let results = self.task(body)?.results.iter();
        let sender = text(&body["userid"]);
        let results = results.filter(|((staff, _), _)| staff == sender);
        let entries =
            results.map(|((_, id), status)| json!({"external_userid": id, "status": status}));
        page(body, "send_list", 1_000, entries.collect())
    }

    fn send_to_staff(&mut self, body: &Value, bytes: &[u8]) -> Coded {
        require(body["agentid"] == AGENT_ID, 40056)?;
        let content = text(&body["text"]["content"]);
        require(content.len() <= 2_048, 45002)?;
        let users: Vec<_> = text(&body["touser"])
            .split('|')
            .map(str::to_lowercase)
            .collect();
        let interval = body["duplicate_check_interval"].as_u64().unwrap_or(1_800);
        require(users.len() <= 1_000 && interval <= 4 * 3_600, BAD_PARAMETER)?;
        let (valid, invalid): (Vec<_>, Vec<_>) = users
            .into_iter()
            .partition(|user| self.staff.contains(user));
        require(!valid.is_empty(), 81013)?;
        let now = self.quotas.now();
        let is_duplicate = body["enable_duplicate_check"] == 1
            && self
                .accepted_bodies
                .get(bytes)
                .is_some_and(|time| now < time + interval);
        if !is_duplicate {
            self.accepted_bodies.insert(bytes.to_vec(), now);
            for user in valid {
                if self.quotas.admit(&user, 30, 60) && self.quotas.admit(&user, 1_000, 3_600) {
                    self.staff_messages.push((user, content.to_owned()));
                }
            }
        }
        let id = format!("staff-msg{}", self.accepted_bodies.len());
        Ok(json!({"msgid": id, "invaliduser": invalid.join("|")}))
    }
}

fn customer_info(id: &str) -> Value {
    json!({"external_userid": id, "unionid": format!("u-{id}"), "name": format!("客户{id}")})
}

/// The page of `entries` that the request's `cursor` and `limit` select.
fn page(body: &Value, field: &str, max_limit: usize, entries: Vec<Value>) -> Coded {
    let limit = body["limit"]
        .as_u64()
        .map_or(max_limit / 2, |limit| limit as usize);
    require((1..=max_limit).contains(&limit), BAD_PARAMETER)?;
    let start: usize = text(&body["cursor"]).parse().unwrap_or(0);
    let end = start + limit;
    let next = if end < entries.len() {
        end.to_string()
    } else {
        String::new()
    };
    let entries: Vec<_> = entries.into_iter().skip(start).take(limit).collect();
    Ok(json!({field: entries, "next_cursor": next}))
}

impl Service for Wecom {
    fn handle(&mut self, request: &Request) -> Response {
        match self.route(request) {
            Ok(mut body) => {
                body["errcode"] = 0.into();
                Response::json(&body)
            }
            // Quotes the request, so that tests notice a client that passes the message on.
            Err(code) => {
                Response::json(&json!({"errcode": code, "errmsg": format!("{request:?}")}))
            }
        }
    }

    fn rate_limited(&self) -> Response {
        Response::json(&json!({"errcode": 45009, "errmsg": "api freq out of limit"}))
    }

    fn expire_tokens(&mut self) {
        self.tokens.expire();
    }
}
