//! The derived tables of a business event: orders joined to their lines, and rows extended with
//! facts about their orders.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    definition::BusinessEvent,
    expansion::Branch,
    expression::{NULL, ZERO, case, column, fixed_name, is_not_null, is_not_true},
    matched_orders::OrderKeys,
    scope::Definitions,
    typed_source::{SourceTables, TypedSource, TypedValue, sum_type},
    view::{TypedEvent, fixed_column},
};
use crate::{
    AsOf, Message, message,
    schema::{Column, ColumnType, Derivation, LineJoin, LineLink, Name, OrderFacts, TableSchema},
    segment::{BindError, LinePlan, Rows, Scalar, Scope, bind_lines},
};

/// The zone of a table that has none, if no query supplies one.
pub(super) const DEFAULT_ZONE: &str = "UTC";

/// What a derived table can say about the order of a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Fact {
    /// The sum of the order's amounts.
    Own,
    /// Whether the order of a refund is present and counts.
    Order,
    /// Whether the order counts in another source instead.
    Other,
}

impl Fact {
    fn prefix(self) -> &'static str {
        match self {
            Self::Own => "_own",
            Self::Order => "_order",
            Self::Other => "_other",
        }
    }

    fn name(self, suffix: &str) -> Name {
        fixed_name(&format!("{}{suffix}", self.prefix()))
    }

    /// The fact's column with one of the suffixes of [`OrderFacts`].
    pub(super) fn column(self, suffix: &str) -> Scalar {
        column(&self.name(suffix))
    }
}

impl BusinessEvent {
    /// The tables `_orderN_EVENT` and `_refundN_EVENT` that its expansions can read.
    ///
    /// # Errors
    /// [`BindError::Definition`] if the event does not fit the tables of `scope`.
    pub fn derived_tables(&self, scope: &dyn Scope) -> Result<Vec<TableSchema>, BindError> {
        self.derived_tables_in(scope, scope.query_zone())
    }

    /// [`Self::derived_tables`] for a query in `query_zone`; `None`: in the zone of each table.
    ///
    /// # Errors
    /// As [`Self::derived_tables`].
    pub fn derived_tables_in(
        &self,
        scope: &dyn Scope,
        query_zone: Option<&str>,
    ) -> Result<Vec<TableSchema>, BindError> {
        let typed = TypedEvent::new(self, scope).map_err(|error| error.in_event(&self.name))?;
        let mut tables = Vec::new();
        for number in 0..self.sources.len() {
            let source = EventPart {
                event: self,
                typed: &typed,
                number,
                zone: DEFAULT_ZONE,
                query_zone,
            };
            tables.extend(source.order_table()?);
            tables.extend(source.refund_table()?);
        }
        Ok(tables)
    }
}

/// One source of a business event, with its refunds.
#[derive(Clone, Copy)]
pub(super) struct EventPart<'a> {
    pub(super) event: &'a BusinessEvent,
    pub(super) typed: &'a TypedEvent,
    pub(super) number: usize,
    /// The zone of tables that have none.
    pub(super) zone: &'a str,
    /// The zone in which the query evaluates conditions; `None`: that of each table.
    pub(super) query_zone: Option<&'a str>,
}

impl<'a> EventPart<'a> {
    pub(super) fn orders(&self) -> &'a TypedSource {
        &self.typed.sources[self.number].0
    }

    /// The source or refund table that has its refund lines, if it has any.
    pub(super) fn refunds(&self) -> Option<&'a TypedSource> {
        let (orders, table) = &self.typed.sources[self.number];
        let has_lines = self.event.sources[self.number].has_refund_lines();
        has_lines.then(|| table.as_ref().unwrap_or(orders))
    }

    /// The source that is searched for the same owner's copy of each order.
    pub(super) fn other(&self) -> Option<&'a TypedSource> {
        let sources = &self.event.sources;
        let name = sources[self.number].preferred_source()?;
        let other = &self.typed.sources[sources.iter().position(|one| one.name == *name)?].0;
        (other.key.len() == self.orders().key.len()).then_some(other)
    }

    /// Whether some of its orders may count in another source instead.
    pub(super) fn yields(&self) -> bool {
        let matched = &self.event.sources[self.number].matched;
        self.other().is_some() || !matched.yielded.is_empty()
    }

    /// The derived table `_orderN_EVENT`; `None` if the source needs neither a join nor facts.
    pub(super) fn order_table(&self) -> Result<Option<TableSchema>, BindError> {
        let orders = self.orders();
        let mut facts = Vec::new();
        if orders.link.is_none() && orders.has_several_lines() && orders.amount.is_some() {
            facts.push(Fact::Own);
        }
        facts.extend(self.yields().then_some(Fact::Other));
        let name = self.table_name("_order")?;
        if facts.is_empty() {
            return orders.link.map(|link| self.joined(name, link)).transpose();
        }
        let rows = match orders.link {
            Some(link) => self.joined(self.table_name("_lines")?, link)?,
            None => orders.tables.own.clone(),
        };
        self.with_facts(name, &rows, &orders.key, &facts).map(Some)
    }

    /// The derived table `_refundN_EVENT`; `None` unless refund lines name their orders.
    pub(super) fn refund_table(&self) -> Result<Option<TableSchema>, BindError> {
        let Some(refunds) = self.refunds().filter(|refunds| !refunds.key.is_empty()) else {
            return Ok(None);
        };
        let mut facts = vec![Fact::Order];
        facts.extend(self.orders().sum_type().map(|_| Fact::Own));
        facts.extend(self.yields().then_some(Fact::Other));
        let name = self.table_name("_refund")?;
        let table = self.with_facts(name, &refunds.tables.own, &refunds.key, &facts)?;
        Ok(Some(table))
    }

    fn table_name(&self, prefix: &str) -> Result<Name, BindError> {
        let name = format!("{prefix}{}_{}", self.number, self.event.name);
        Name::new(&name).map_err(|_| BindError::Definition(name_taken(&name)))
    }

    /// The derived table that joins the orders to their lines.
    fn joined(&self, name: Name, link: LineLink) -> Result<TableSchema, BindError> {
        let orders = self.orders();
        let own = &orders.tables.own;
        let amount_type = orders.sum_type().unwrap_or(ColumnType::Int);
        let refund_type = sum_type(&orders.refund_column).unwrap_or(ColumnType::Int);
        let hidden_total = self.hidden_total().filter(|_| link != LineLink::Child);
        let total = orders.amount.as_ref().or(hidden_total.as_ref());
        let values = [
            or_null(total, amount_type),
            or_null(orders.refund_column.as_ref(), refund_type),
        ];
        let mut join = LineJoin {
            orders: self.plan(&orders.tables, orders.filter.clone(), &values, None)?,
            key: orders.key.iter().map(|one| one.name.clone()).collect(),
            time: orders.time.clone(),
            lines: None,
            link,
        };
        if link == LineLink::Child {
            join.key.clone_from(&own.key);
        }
        let mut columns = own.columns.clone();
        if let Some(lines) = &orders.lines {
            let values = [or_null(lines.amount.as_ref(), amount_type)];
            join.lines = Some(self.plan(&lines.tables, lines.filter.clone(), &values, None)?);
            columns.extend(lines.joined_columns());
        }
        columns.extend([
            fixed_column(LineJoin::AMOUNT, amount_type),
            fixed_column(LineJoin::ORDER_AMOUNT, amount_type),
            fixed_column(LineJoin::ORDER_REFUND, refund_type),
            fixed_column(LineJoin::IS_ADJUSTMENT, ColumnType::Bool),
        ]);
        let mut table = own.derived(name, distinct(columns)?, Derivation::Lines(join));
        table.time = Some(orders.time.clone());
        Ok(table)
    }

    /// A substitute for a `total` that the reader may not see. Among an order's rows, the total
    /// selects the one that supplies the status and properties. The substitute does the same: it is
    /// 0 on rows that have them, and NULL on others.
    fn hidden_total(&self) -> Option<TypedValue> {
        let orders = self.orders();
        if self.event.sources[self.number].total != Some(NULL) || orders.sum_type().is_some() {
            return None;
        }
        let values = match &orders.status {
            Some(status) => vec![&status.value],
            None => Vec::from_iter(orders.properties.values()),
        };
        let has_value = |value: &&TypedValue| (is_not_null(value.scalar.clone()), ZERO);
        (!values.is_empty()).then(|| TypedValue {
            scalar: case(values.iter().map(has_value).collect(), NULL),
            column_type: ColumnType::Int,
        })
    }

    fn with_facts(
        &self,
        name: Name,
        rows: &TableSchema,
        key: &[Column],
        wanted: &[Fact],
    ) -> Result<TableSchema, BindError> {
        let mut columns = rows.columns.clone();
        let mut facts = Vec::new();
        for fact in wanted {
            let other = self.other().filter(|_| *fact == Fact::Other);
            let (orders, amount_type) = if *fact == Fact::Other {
                (
                    other
                        .map(|other| self.presence_plan(other, wanted.contains(&Fact::Order)))
                        .transpose()?,
                    ColumnType::Int,
                )
            } else {
                let (plan, amount_type) = self.order_plan(*fact)?;
                (Some(plan), amount_type)
            };
            let pairs = key.iter().zip(&other.unwrap_or(self.orders()).key);
            let on = pairs.map(|(own, other)| (own.name.clone(), other.name.clone()));
            let matched = &self.event.sources[self.number].matched;
            let (present, counted) = match fact {
                Fact::Own => (OrderKeys::default(), OrderKeys::default()),
                Fact::Order => (matched.refunded.clone(), matched.counted.clone()),
                Fact::Other => (matched.yielded.clone(), OrderKeys::default()),
            };
            facts.push(OrderFacts {
                prefix: fixed_name(fact.prefix()),
                orders,
                on: on.collect(),
                present,
                counted,
            });
            let added = [
                (OrderFacts::PRESENT, ColumnType::Bool),
                (OrderFacts::COUNTS, ColumnType::Bool),
                (OrderFacts::AMOUNT, amount_type),
            ];
            columns.extend(
                added.map(|(suffix, column_type)| Column::new(fact.name(suffix), column_type)),
            );
        }
        let mut input = rows.clone();
        input.timezone.get_or_insert_with(|| self.zone.to_owned());
        let derivation = Derivation::Facts { rows: input, facts };
        Ok(rows.derived(name, distinct(columns)?, derivation))
    }

    /// The plan of a fact that says only whether the other `source` has an order. Unless the
    /// definition prefers that source, the order must count there. A refund line there is a copy
    /// only of a refund.
    fn presence_plan(
        &self,
        source: &TypedSource,
        is_for_refunds: bool,
    ) -> Result<LinePlan, BindError> {
        let values = [ColumnType::Bool, ColumnType::Int].map(|own| or_null(None, own));
        let own = &self.event.sources[self.number];
        let mut filter = source.filter.clone();
        let mut sources = self.event.sources.iter();
        let copied = sources.find(|one| own.preferred_source() == Some(&one.name));
        if let Some(copied) = copied.filter(|_| own.yields_to.is_none()) {
            let mut conditions = Vec::from_iter(filter);
            conditions.push(source.counts(copied.counted_classes()));
            let is_refund = source.refund_condition.as_ref().filter(|_| !is_for_refunds);
            conditions.extend(is_refund.map(is_not_true));
            filter = Some(Scalar::And(conditions).normalize());
        }
        self.plan(&source.tables, filter, &values, self.zone_of_filter(source))
    }

    /// The plan of a fact about the source's own orders, and the type of its amount.
    fn order_plan(&self, fact: Fact) -> Result<(LinePlan, ColumnType), BindError> {
        let orders = self.orders();
        let classes = self.event.sources[self.number].counted_classes();
        let counts = TypedValue {
            scalar: orders.counts(classes),
            column_type: ColumnType::Bool,
        };
        let summed = orders.sum_type().filter(|_| fact == Fact::Own);
        let amount_type = summed.unwrap_or(ColumnType::Int);
        // The parent row alone determines whether an order counts, so a child table is joined only
        // for a sum.
        let needs_join = |link: &LineLink| summed.is_some() || *link != LineLink::Child;
        let plan = if let Some(link) = orders.link.filter(needs_join) {
            let tables = SourceTables {
                own: self.joined(self.table_name("_lines")?, link)?,
                lookups: orders.tables.lookups.clone(),
                level: orders.tables.level,
            };
            let amount = TypedValue {
                scalar: summed.map_or(NULL, |_| column(&fixed_name(LineJoin::AMOUNT))),
                column_type: amount_type,
            };
            self.plan(&tables, None, &[counts, amount], self.query_zone)?
        } else {
            let mut conditions = Vec::from_iter(orders.filter.clone());
            conditions.extend(orders.refund_condition.as_ref().map(is_not_true));
            let filter = (!conditions.is_empty()).then(|| Scalar::And(conditions).normalize());
            let amount = or_null(summed.and(orders.amount.as_ref()), amount_type);
            let zone = self.zone_of_filter(orders);
            self.plan(&orders.tables, filter, &[counts, amount], zone)?
        };
        Ok((plan, amount_type))
    }

    /// The zone for the `where` of `source` in a fact, which must select the same rows as a read of
    /// `source`. It is `None`, the table's zone, if a join evaluates that `where`.
    fn zone_of_filter(&self, source: &TypedSource) -> Option<&'a str> {
        self.query_zone.filter(|_| source.link.is_none())
    }

    /// Binds `filter` and `values` over `tables`. Without a `zone`, timestamps are compared in the
    /// table's zone.
    fn plan(
        &self,
        tables: &SourceTables,
        filter: Option<Scalar>,
        values: &[TypedValue],
        zone: Option<&str>,
    ) -> Result<LinePlan, BindError> {
        let mut declared = Vec::new();
        let mut columns = BTreeMap::new();
        for (position, value) in values.iter().enumerate() {
            let named = fixed_column(&format!("value{position}"), value.column_type);
            columns.insert(named.name.clone(), value.scalar.clone());
            declared.push(named);
        }
        let branch = self.branch(self.orders(), tables, filter, columns);
        let zone = zone.or(tables.own.timezone.as_deref()).unwrap_or(self.zone);
        let names = Definitions::default();
        bind_lines(
            &branch,
            &declared,
            &names.at_level(tables.level),
            AsOf(0),
            zone,
        )
    }

    /// A read of `tables` with the time and the key of `part`, and only the lookups that it needs.
    pub(super) fn branch(
        &self,
        part: &TypedSource,
        tables: &SourceTables,
        filter: Option<Scalar>,
        columns: BTreeMap<Name, Scalar>,
    ) -> Branch {
        let inputs = columns.values().chain(&filter).flat_map(Scalar::columns);
        let mut joined = BTreeSet::from_iter(inputs.filter_map(|input| input.table.clone()));
        for (join, _) in tables.lookups.iter().rev() {
            if joined.contains(&join.table) {
                joined.extend(join.through.clone());
            }
        }
        let lookups = tables.lookups.iter();
        let needed = lookups.filter(|(join, _)| joined.contains(&join.table));
        let (lookups, references) = needed.cloned().unzip();
        Branch {
            source: self.event.sources[self.number].name.clone(),
            source_number: self.number,
            is_refund: false,
            has_guests: part.has_guests,
            has_several_lines: self.orders().has_several_lines(),
            rows: Rows {
                table: tables.own.name.clone(),
                join: None,
                filter,
            },
            lookups,
            time: part.time.clone(),
            has_local_dates: false,
            occurrence: part.key.iter().map(|one| one.name.clone()).collect(),
            columns,
            table: tables.own.clone(),
            references,
        }
    }
}

fn or_null(value: Option<&TypedValue>, column_type: ColumnType) -> TypedValue {
    TypedValue {
        scalar: value.map_or(NULL, |value| value.scalar.clone()),
        column_type,
    }
}

fn distinct(columns: Vec<Column>) -> Result<Vec<Column>, BindError> {
    let mut seen = BTreeSet::new();
    if let Some(repeated) = columns.iter().find(|one| !seen.insert(&one.name)) {
        return Err(BindError::Definition(name_taken(repeated.name.as_str())));
    }
    Ok(columns)
}

pub(super) fn name_taken(name: &str) -> Message {
    message!(
        "derived_name_taken",
        "the internal name `{name}` is already in use or longer than 128 bytes: rename the table, \
         column or event that it comes from",
        name
    )
}
