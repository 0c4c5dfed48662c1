//! Finds the events and concept tags for a template: the cluster's, or else the chosen, or else the
//! proposed ones.

use tagma_core::{
    ErrorKind,
    business_event::{
        BusinessEvent, EventKind, EventSource, EventView, column,
        columns::{AMOUNT, NET_AMOUNT, NO_SHOW},
    },
    document::ToDocument,
    error::{ServiceError, ServiceResult as Result},
    message,
    outbound::{AGREED_WORDS, YES_WORDS},
    schema::{ColumnType, Concept, Name, TableKind, TableSchema},
    segment::{Scalar, print_scalar},
    sql_text::string_literal,
};

use super::{
    DocumentState, MappedTable,
    choices::{EVENT_COLUMNS, EVENT_KINDS, MEMBER_COLUMNS, can_be_chosen, field},
    inputs::Input,
    parts::concept_display,
    plan::{Planner, free_name, last_change},
};
use crate::events::{
    ConceptDefinition, ConceptProposal, PropertyRoles,
    words::{self, Role, data_columns, is_code, is_number, is_text},
};

const PERSON_NAME: Role = Role(
    "=姓名 客户姓名 会员姓名 顾客姓名 主人姓名 姓名 客户名称 会员名称 full_name customer_name \
     member_name client_name owner_name =name",
    "顾问 咨询师 美容师 教练 紧急 推荐人 介绍人",
);
const FIRST_NAME: Role = Role("=firstname =givenname", "");
const LAST_NAME: Role = Role("=lastname =familyname =surname", "");
/// In a column with a negation, "yes" refuses.
const CONSENT: Role = Role(
    "营销 订阅 consent opt_in optin marketing subscribed",
    "拒 退订 取消 不 未 勿 免 禁止 来源 渠道 次数 备注 顾问 out optout no not refused declined source \
     channel count id notes",
);
const STORE: Role = Role("门店 店铺 分店 store shop branch club location", "");

/// Besides [`words::TOP_UP`], the `LIKE` patterns for a name or category that is no product.
const NON_PRODUCTS: &str = "%储值% %stored_value% 运费% 邮费% 快递费% 配送费% shipping postage \
    shipping_fee% standard_shipping express_shipping delivery_fee% 赠品% 赠送% 小样 sample samples";

impl Planner<'_> {
    pub(super) fn add_concepts(&mut self) -> Result<()> {
        let mut events = Vec::new();
        for kind in EVENT_KINDS {
            events.extend(self.add_event(kind)?.map(|input| (kind, input)));
        }
        for kind in EventKind::VISITS {
            for (_, input) in events.iter().filter(|(own, _)| *own == kind) {
                self.inputs.add("visit", input.clone());
            }
        }
        let agreeing = YES_WORDS.split('|').chain(AGREED_WORDS.split('|'));
        let agreeing = Vec::from_iter(agreeing.map(string_literal)).join(", ");
        self.inputs.add("agreeing_values", Input::Text(agreeing));
        self.add_members()
    }

    fn add_event(&mut self, kind: EventKind) -> Result<Option<Input>> {
        let request = self.request;
        let key = kind.name();
        let saved = self.catalog.event_of_kind(kind);
        let mut proposals = request.proposals.iter();
        let proposal = proposals.find_map(|one| match &one.definition {
            ConceptDefinition::Event(event) if event.kind == kind => Some((one, &**event)),
            _ => None,
        });
        // A proposal with the saved event's name replaces one that stood in for a missing table.
        let proposal = proposal.filter(|(_, event)| saved.is_none_or(|own| own.name == event.name));
        let known = proposal.map(|(_, event)| event).or(saved);
        let first = known.and_then(|event| Some(&event.sources.first()?.table));
        let candidates = self.table_names(can_be_chosen);
        let candidates = Vec::from_iter(&candidates);
        let table = request.choices.target(key, &candidates, first)?;
        let reads = |event: &BusinessEvent| {
            table
                .as_ref()
                .is_some_and(|one| event.tables().contains(one))
        };
        let proposal = proposal.filter(|(_, event)| reads(event));
        let saved = saved.filter(|_| proposal.is_none());
        if let Some(saved) = saved.filter(|event| !reads(event)) {
            self.note_defined(key, &saved.name);
        }
        let event = saved.or(proposal.map(|(_, event)| event)).cloned();
        let event = event.or_else(|| Some(self.every_row(kind, table?)));
        let source = event.as_ref().and_then(|event| event.sources.first());
        self.project.tables.push(MappedTable {
            table: field(key, &candidates, source.map(|source| &source.table)),
            columns: Vec::new(),
        });
        let Some(mut event) = event else {
            return Ok(None);
        };
        self.add_columns(&mut event, saved.is_some())?;
        let input = self.report_event(&event, saved.is_some());
        if let Some((proposal, _)) = proposal {
            self.note_doubts(proposal);
        }
        // The key `visit` stands for the visits, whichever kind they have.
        if kind != EventKind::Visit {
            self.inputs.add(key, input.clone());
        }
        Ok(Some(input))
    }

    /// An event that counts each row of a table for which nothing was proposed.
    fn every_row(&self, kind: EventKind, table: Name) -> BusinessEvent {
        let name = free_name(kind.name(), |name| {
            self.table(name).is_some() || self.exists("business_event", name)
        });
        let mut event = BusinessEvent::new(name, kind, vec![EventSource::new(table)]);
        event.confirmed = false;
        event.display = concept_display(kind.name());
        event
    }

    fn report_event(&mut self, event: &BusinessEvent, is_saved: bool) -> Input {
        self.project.notes.push(event.describe());
        if !event.confirmed {
            self.project.notes.push(message!(
                "template_purchase_unconfirmed",
                "`{event}` is a proposal: its figures are labelled as unconfirmed until you check \
                 and confirm it",
                event = event.name
            ));
        }
        let last = last_change(self.catalog, "business_event", &event.name);
        let (state, changed) = match last.map(|last| last.index) {
            None => (DocumentState::New(event.to_document()), None),
            Some(index) if is_saved => (DocumentState::Exists, Some(index)),
            // An event can be edited wherever it is maintained.
            revision => (
                DocumentState::Outdated(event.to_document(), revision),
                Some(self.catalog.applied.next()),
            ),
        };
        self.report("business_event", &event.name, event.display.clone(), state);
        Input::Definition(event.name.clone(), changed)
    }

    fn note_doubts(&mut self, proposal: &ConceptProposal) {
        let open = proposal.questions.iter().filter(|one| one.is_open);
        let doubts = open.map(|one| &one.text).chain(&proposal.warnings);
        self.project.notes.extend(doubts.cloned());
    }

    fn note_defined(&mut self, key: &str, name: &Name) {
        self.project.notes.push(message!(
            "template_amount_defined",
            "the choice for `{key}` has no effect, because `{event}` already defines it: change \
             that definition instead",
            key,
            event = name
        ));
    }

    fn view(&self, event: &BusinessEvent) -> Result<TableSchema> {
        let scope = self.catalog.event_scope(self.catalog.applied);
        let view = event.view_schema(EventView::Lines, &scope);
        view.map_err(|error| ServiceError::wrap(ErrorKind::Invalid, &error))
    }

    /// Applies the choices of columns to an event, and makes its columns inputs.
    fn add_columns(&mut self, event: &mut BusinessEvent, is_saved: bool) -> Result<()> {
        let kind = event.kind.name();
        let proposed = self.view(event)?;
        if let Some(found) = proposed.column(NO_SHOW) {
            let input = Input::Name(found.name.clone());
            self.inputs.add(format!("{kind}.{NO_SHOW}"), input);
        }
        if event.kind == EventKind::Consumption
            && !event.has_amount()
            && event.properties().is_empty()
        {
            // It stands in for a table of services, which is what the user should add.
            for key in ["consumption.amount", "consumption.product"] {
                self.inputs.set_cause(key, self.inputs.cause(kind));
            }
        }
        if [EventKind::Purchase, EventKind::Consumption].contains(&event.kind) {
            let roles = PropertyRoles::of(&proposed);
            let store = STORE.columns(&proposed, is_text).first().copied().cloned();
            let mut properties = [None, roles.item, roles.category, store];
            for (role, property) in EVENT_COLUMNS.into_iter().zip(&mut properties) {
                self.choose_column(event, role, property, is_saved)?;
            }
            properties[0] = self
                .view(event)?
                .column(NET_AMOUNT)
                .map(|one| one.name.clone());
            let [amount, product, category, _] = &properties;
            let sale_types = words::EVENT.columns(&proposed, is_text).into_iter();
            // How a service was paid for can be a type of its own, such as 储值划扣.
            let sale_types = sale_types.filter(|one| {
                event.kind == EventKind::Purchase && event.properties().contains(one)
            });
            let sale_types = Vec::from_iter(sale_types);
            // A session of a prepaid course can have no amount of its own.
            let is_priced = amount.is_some() && event.kind == EventKind::Purchase;
            let condition = is_product(product.iter().chain(category), &sale_types, is_priced);
            self.inputs
                .add(format!("{kind}.is_product"), Input::Text(condition));
            for (role, property) in EVENT_COLUMNS.into_iter().zip(properties) {
                if let Some(property) = property {
                    self.inputs
                        .add(format!("{kind}.{role}"), Input::Name(property));
                }
            }
        }
        self.tables.push(self.view(event)?);
        Ok(())
    }

    /// Applies the choice for `role` to the event's first source, and to `property`.
    fn choose_column(
        &mut self,
        event: &mut BusinessEvent,
        role: &str,
        property: &mut Option<Name>,
        is_saved: bool,
    ) -> Result<()> {
        let choices = self.request.choices;
        let key = format!("{}.{role}", event.kind.name());
        let Some(source) = event.sources.first_mut() else {
            return Ok(());
        };
        let is_amount = role == "amount";
        let suits = if is_amount { is_number } else { is_text };
        let candidates = column_names(self.table(source.table.as_str()), suits);
        let candidates = Vec::from_iter(&candidates);
        let value = if is_amount {
            source.amount.as_ref().or(source.total.as_ref())
        } else {
            let mut properties = source.all_properties();
            let found = properties.find(|(name, _)| property.as_ref() == Some(name));
            found.map(|(_, value)| value)
        };
        let mut target = match value {
            Some(Scalar::Column(found)) => Some(found.name.clone()),
            _ => None,
        };
        let chosen = choices.target(&key, &candidates, target.as_ref())?;
        if choices.has(&key) && (chosen != target || chosen.is_none()) {
            let value = chosen.as_ref().map(column);
            let own = source
                .all_properties()
                .find(|(_, one)| value.as_ref() == Some(one));
            let own = own.map(|(name, _)| name.clone());
            if !is_amount && (own.is_some() || chosen.is_none()) {
                *property = own;
                target = chosen;
            } else if is_saved || (is_amount && source.has_orders()) {
                // Another column may belong to a line, and so cannot replace an order's total.
                self.note_defined(&key, &event.name);
            } else if is_amount {
                source.refunds.take_if(|_| value.is_none());
                source.amount = value;
                target = chosen;
            } else {
                source.properties.extend(chosen.clone().zip(value));
                property.clone_from(&chosen);
                target = chosen;
            }
        }
        self.report_column(&key, &candidates, target.as_ref());
        Ok(())
    }

    fn report_column(&mut self, key: &str, candidates: &[&Name], target: Option<&Name>) {
        if let Some(table) = self.project.tables.last_mut() {
            table.columns.push(field(key, candidates, target));
        }
    }

    fn add_members(&mut self) -> Result<()> {
        let choices = self.request.choices;
        let candidates = self
            .table_names(|one| one.kind == TableKind::Attributes && !one.identifiers.is_empty());
        let candidates = Vec::from_iter(&candidates);
        let likeness = |name: &&Name| {
            let tags = Concept::ALL.map(|concept| self.known_tag(concept));
            let sources = tags.into_iter().filter_map(|tag| tag?.source.as_ref());
            let names = self
                .table(name.as_str())
                .map(|one| PERSON_NAME.columns(one, is_text));
            let concepts = sources.filter(|source| source.table == **name).count();
            (concepts, names.is_some_and(|names| !names.is_empty()))
        };
        let proposed = candidates.iter().copied().max_by_key(likeness);
        let members = choices.target("members", &candidates, proposed)?;
        self.project.tables.push(MappedTable {
            table: field("members", &candidates, members.as_ref()),
            columns: Vec::new(),
        });
        for concept in Concept::ALL {
            self.add_concept_tag(concept, members.as_ref());
        }
        let Some(table) = members.and_then(|name| self.table(name.as_str())).cloned() else {
            return Ok(());
        };
        self.inputs.add("members", Input::Name(table.name.clone()));
        for role in MEMBER_COLUMNS {
            self.choose_member_column(&table, role)?;
        }
        let name_parts = [
            ("members.first_name", FIRST_NAME),
            ("members.last_name", LAST_NAME),
        ];
        for (key, role) in name_parts {
            if let Some(&name) = role.columns(&table, is_text).first()
                && !choices.has("members.name")
            {
                self.inputs.add(key, Input::Name(name.clone()));
            }
        }
        Ok(())
    }

    /// Adds the proposed tag of a concept, unless the user has chosen another table or column.
    fn add_concept_tag(&mut self, concept: Concept, members: Option<&Name>) {
        let choices = self.request.choices;
        let Some(tag) = self.known_tag(concept) else {
            return;
        };
        if self.catalog.concept_tag(concept).is_some() {
            let input = self.definition("tag", &tag.name);
            return self.inputs.add(concept.name(), input);
        }
        let is_elsewhere = tag
            .source
            .as_ref()
            .is_some_and(|one| Some(&one.table) != members);
        let is_chosen = choices.has(&format!("members.{}", concept.name()));
        if !(is_chosen || (is_elsewhere && choices.has("members"))) {
            self.add_marked(tag, concept);
        }
    }

    fn choose_member_column(&mut self, table: &TableSchema, role: &str) -> Result<()> {
        let key = format!("members.{role}");
        let concept = Concept::ALL.into_iter().find(|one| one.name() == role);
        let is_flag = |found: ColumnType| found == ColumnType::Bool || is_code(found);
        let candidates = column_names(Some(table), |found| match concept {
            Some(concept) => concept.fits(found.tag_kind()),
            None => is_text(found) || (role == "consent" && is_flag(found)),
        });
        let candidates = Vec::from_iter(&candidates);
        let tag = concept.and_then(|concept| self.known_tag(concept));
        let source = tag.and_then(|tag| tag.source.as_ref());
        let proposed = match role {
            "name" => PERSON_NAME.columns(table, is_text).first().copied(),
            "consent" => CONSENT.columns(table, is_flag).first().copied(),
            _ => source
                .filter(|one| one.table == table.name)
                .map(|one| &one.column),
        };
        let mut target = self.request.choices.target(&key, &candidates, proposed)?;
        if let Some(saved) = concept.and_then(|concept| self.catalog.concept_tag(concept)) {
            if target.as_ref() != proposed {
                self.note_defined(&key, &saved.name);
                target = proposed.cloned();
            }
        } else if let Some(target) = &target {
            self.inputs.add(&key, Input::Name(target.clone()));
        }
        self.report_column(&key, &candidates, target.as_ref());
        Ok(())
    }

    fn table_names(&self, suits: fn(&TableSchema) -> bool) -> Vec<Name> {
        let names = self
            .catalog
            .table_names_at(self.catalog.applied)
            .into_iter();
        let suitable = names.filter(|name| self.table(name.as_str()).is_some_and(suits));
        suitable.cloned().collect()
    }
}

fn column_names(table: Option<&TableSchema>, suits: impl Fn(ColumnType) -> bool) -> Vec<Name> {
    let columns = table.into_iter().flat_map(data_columns);
    let suitable = columns.filter(|one| suits(one.column_type));
    suitable.map(|one| one.name.clone()).collect()
}

/// The condition that a line is no top-up, shipping or gift. If lines are priced, a gift costs at
/// most a token cent. A type of sale that names the balance can also be a payment from it.
fn is_product<'n>(
    products: impl Iterator<Item = &'n Name>,
    sale_types: &[&'n Name],
    is_priced: bool,
) -> String {
    let like = |(name, pattern): (&Name, String)| {
        let name = print_scalar(&column(name));
        format!("lower(coalesce({name}, '')) LIKE '{pattern}'")
    };
    let mut is_free = vec![format!("coalesce({AMOUNT}, 1) <= 0.01")];
    for word in words::STORED_VALUE.0.split_whitespace().chain(["划扣"]) {
        let is_prepaid = |name: &&Name| like((*name, format!("%{word}%")));
        is_free.extend(sale_types.iter().map(is_prepaid));
    }
    let top_ups = words::TOP_UP.0.split_whitespace();
    let top_ups = top_ups.map(|word| format!("%{word}%"));
    let others = NON_PRODUCTS.split_whitespace().map(str::to_owned);
    let patterns = top_ups.clone().chain(others);
    let products = products.flat_map(|name| patterns.clone().map(move |one| (name, one)));
    let sale_types = sale_types.iter().copied();
    let sale_types = sale_types.flat_map(|name| top_ups.clone().map(move |one| (name, one)));
    let tests = products.chain(sale_types).map(like);
    let tests = tests.chain(is_priced.then(|| is_free.join(" AND NOT ")));
    format!("NOT ({})", Vec::from_iter(tests).join(" OR "))
}
