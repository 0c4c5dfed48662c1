//! One source or refund table of a business event, with names resolved and expressions typed.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    check::{Checked, Located, unknown},
    columns::RESERVED,
    definition::{EventSource, Refunds, StatusClass, Statuses},
    expression::{NULL, column, is_not_null, is_null},
    scope::Definitions,
    typed_lines::{TypedLines, occurrence},
};
use crate::{
    AsOf, Message, ToMessage, ValueType,
    meanings::has_new_meanings,
    message,
    number::FLOAT_SCALE,
    schema::{
        Column, ColumnType, HIDDEN_COLUMNS, LineLink, Name, TableKind, TableSchema, operand_with,
        with_whole_days,
    },
    segment::{
        Aggregate, ArithmeticOp, BindError, ColumnRef, Expr, Join, Literal, RowFigure, Rows,
        Scalar, Scope, Subquery, bind, nearest,
    },
};

/// The precision of a computed decimal.
pub(super) const PRECISION: u8 = 38;

/// A typed expression over stored columns. Those of lookups are qualified, and no others.
pub(super) struct TypedValue {
    pub(super) scalar: Scalar,
    pub(super) column_type: ColumnType,
}

/// The tables that the expressions of a source can read.
pub(super) struct SourceTables {
    pub(super) own: TableSchema,
    pub(super) lookups: Vec<(Join, TableSchema)>,
    /// The cluster's feature level, which decides whether a date that is compared with a timestamp
    /// means the whole day.
    pub(super) level: u32,
}

pub(super) struct TypedStatuses {
    pub(super) value: TypedValue,
    /// Each listed status as a constant of the value's type.
    pub(super) listed: Vec<(Literal, StatusClass)>,
}

pub(super) struct TypedSource {
    pub(super) tables: SourceTables,
    pub(super) filter: Option<Scalar>,
    pub(super) time: Name,
    pub(super) key: Vec<Column>,
    /// `amount` or `total`.
    pub(super) amount: Option<TypedValue>,
    pub(super) status: Option<TypedStatuses>,
    pub(super) refund_column: Option<TypedValue>,
    pub(super) refund_condition: Option<Scalar>,
    pub(super) properties: BTreeMap<Name, TypedValue>,
    pub(super) lines: Option<TypedLines>,
    /// How a join groups the stored rows into orders; `None` if they are used directly as lines.
    pub(super) link: Option<LineLink>,
    pub(super) has_guests: bool,
}

impl TypedSource {
    pub(super) fn new(source: &EventSource, scope: &dyn Scope) -> Checked<Self> {
        let own = table(&source.table, scope).under(&["table"])?;
        if !matches!(own.kind, TableKind::Events | TableKind::Keyed) {
            let problem = message!(
                "event_source_kind",
                "a source must be a table of kind events or keyed, but `{table}` is of kind {kind}",
                table = own.name,
                kind = own.kind.name()
            );
            return Err(problem).under(&["table"]);
        }
        check_order_keys(source)?;
        let tables = SourceTables::new(own, &source.lookups, &[], scope)?;
        let lines = source.lines.as_deref();
        let lines = lines.map(|lines| TypedLines::new(lines, &tables, scope));
        let lines = lines.transpose().under(&["lines"])?;
        let link = lines.as_ref().map(|lines| lines.link);
        let key = occurrence(source, &tables.own, link).and_then(|key| tables.key(key));
        let filter = source.filter.as_ref().map(|one| tables.condition(one));
        let total = source.total.as_ref().filter(|total| **total != NULL);
        let amount = total.or(source.amount.as_ref());
        let amount = amount.map(|one| tables.number(one));
        let amount_key = if total.is_some() { "total" } else { "amount" };
        let status = source.status.as_ref().map(|one| tables.statuses(one));
        let mut typed = Self {
            filter: filter.transpose().under(&["where"])?,
            time: tables.time(source.time.as_ref()).under(&["time"])?,
            key: key.under(&["occurrence"])?,
            amount: amount.transpose().under(&[amount_key])?,
            status: status.transpose().under(&["status"])?,
            refund_column: None,
            refund_condition: None,
            properties: tables.properties(&source.properties)?,
            lines,
            link,
            has_guests: has_guests(&tables.own, scope),
            tables,
        };
        if link.is_none() && source.total.is_some() && typed.has_several_lines() {
            typed.link = Some(LineLink::SameTable);
        }
        match &source.refunds {
            Some(Refunds::Column(value)) => {
                let value = typed.tables.number(value);
                typed.refund_column = Some(value.under(&["refunds", "column"])?);
            }
            Some(Refunds::Where(condition)) => {
                let condition = typed.tables.condition(condition);
                typed.refund_condition = Some(condition.under(&["refunds", "where"])?);
            }
            Some(Refunds::Table(_)) | None => {}
        }
        let is_repeated = |name: &&Name| typed.properties.contains_key(*name);
        let of_lines = typed.lines.as_ref().map(|lines| &lines.properties);
        if let Some(name) = of_lines.and_then(|own| own.keys().find(is_repeated)) {
            return Err(reserved(name)).under(&["lines", "properties", name.as_str()]);
        }
        Ok(typed)
    }

    /// Whether an occurrence can be several rows of the event.
    pub(super) fn has_several_lines(&self) -> bool {
        if self.link.is_some() {
            return self.lines.is_some();
        }
        let own = &self.tables.own;
        let is_in_key = |name: &Name| self.key.iter().any(|part| part.name == *name);
        let is_unique = own.kind == TableKind::Keyed && own.key.iter().all(is_in_key);
        !self.key.is_empty() && !is_unique
    }

    /// The type of the amount of a whole order, if there is one.
    pub(super) fn sum_type(&self) -> Option<ColumnType> {
        let of_lines = self.lines.iter().flat_map(|lines| &lines.amount);
        sum_type(self.amount.iter().chain(of_lines))
    }

    /// The condition that a row has a time, and a status in one of these classes.
    pub(super) fn counts(&self, classes: &[StatusClass]) -> Scalar {
        self.with_status(classes, is_not_null(column(&self.time)))
    }

    pub(super) fn with_status(&self, classes: &[StatusClass], condition: Scalar) -> Scalar {
        match &self.status {
            Some(status) => Scalar::And(vec![status.is_in(classes), condition]),
            None => condition,
        }
    }
}

/// Rejects `amount` and `refunds.where`, which describe a line, in a source with `lines` or
/// `total`.
fn check_order_keys(source: &EventSource) -> Checked<()> {
    if source.has_orders() && source.amount.is_some() {
        let problem = message!(
            "event_amount_with_lines",
            "`amount` cannot be combined with `lines` or `total`: use `lines.amount` for the \
             amount of a line"
        );
        return Err(problem).under(&["amount"]);
    }
    if source.has_orders() && matches!(source.refunds, Some(Refunds::Where(_))) {
        let problem = message!(
            "event_refund_rows_with_lines",
            "`refunds.where` cannot be combined with `lines` or `total`: use `refunds.table` with \
             `where`, and exclude those rows in the source's `where`"
        );
        return Err(problem).under(&["refunds", "where"]);
    }
    Ok(())
}

fn reserved(name: &Name) -> Message {
    message!(
        "event_property_reserved",
        "the event already has a column `{name}`: give the property another name",
        name
    )
}

/// The type that holds sums of these numbers; `None` without any.
pub(super) fn sum_type<'v>(values: impl IntoIterator<Item = &'v TypedValue>) -> Option<ColumnType> {
    let scales = values.into_iter().map(|value| match value.column_type {
        ColumnType::Decimal { scale, .. } => Some(scale),
        _ => None,
    });
    Some(scales.max()?.map_or(ColumnType::Int, decimal))
}

/// Whether a table or its parent keeps guests.
pub(crate) fn has_guests(table: &TableSchema, scope: &dyn Scope) -> bool {
    let parent = parent_of(table, scope);
    parent.as_ref().unwrap_or(table).guests.is_some()
}

fn parent_of(table: &TableSchema, scope: &dyn Scope) -> Option<TableSchema> {
    scope.table(table.parent.as_ref()?.table.as_str())
}

impl TypedStatuses {
    /// The condition that a line's status is in one of these classes.
    pub(super) fn is_in(&self, classes: &[StatusClass]) -> Scalar {
        let listed = self.listed.iter().filter(|one| classes.contains(&one.1));
        let listed = listed.map(|(status, _)| status.clone());
        let (nulls, list): (Vec<_>, Vec<_>) = listed.partition(|one| *one == Literal::Null);
        let mut tests = Vec::new();
        if !list.is_empty() {
            tests.push(Scalar::In {
                value: Box::new(self.value.scalar.clone()),
                list,
                negated: false,
            });
        }
        if !nulls.is_empty() {
            tests.push(is_null(self.value.scalar.clone()));
        }
        Scalar::Or(tests).normalize()
    }
}

impl SourceTables {
    /// Resolves `lookups`. `used` are the source's other lookups, whose tables must not be
    /// repeated.
    pub(super) fn new(
        own: TableSchema,
        lookups: &[Join],
        used: &[(Join, TableSchema)],
        scope: &dyn Scope,
    ) -> Checked<Self> {
        let mut tables = Self {
            own,
            lookups: Vec::new(),
            level: scope.level(),
        };
        for (position, lookup) in lookups.iter().enumerate() {
            let added = tables.add_lookup(lookup, used, scope);
            added.under(&["lookups", &position.to_string()])?;
        }
        Ok(tables)
    }

    pub(super) fn properties(
        &self,
        written: &[(Name, Scalar)],
    ) -> Checked<BTreeMap<Name, TypedValue>> {
        let mut properties = BTreeMap::new();
        for (name, value) in written {
            let path = ["properties", name.as_str()];
            if RESERVED.contains(&name.as_str())
                || HIDDEN_COLUMNS.contains(&name.as_str())
                || properties.contains_key(name)
            {
                return Err(reserved(name)).under(&path);
            }
            properties.insert(name.clone(), self.value(value).under(&path)?);
        }
        Ok(properties)
    }

    fn add_lookup(
        &mut self,
        lookup: &Join,
        used: &[(Join, TableSchema)],
        scope: &dyn Scope,
    ) -> Checked<()> {
        let reference = table(&lookup.table, scope).under(&["table"])?;
        let mut known = self.lookups.iter().chain(used);
        let is_repeated = known.any(|one| one.0.table == lookup.table);
        if reference.kind != TableKind::Reference || is_repeated {
            let problem = message!(
                "event_lookup_table",
                "cannot look up `{table}`: a lookup needs a table of kind reference, whose key is \
                 unique, and a source can use each table once",
                table = lookup.table
            );
            return Err(problem).under(&["table"]);
        }
        let through = lookup.through.clone().filter(|name| *name != self.own.name);
        let mut on = Vec::new();
        for (own, other) in &lookup.on {
            let read = ColumnRef {
                table: lookup.through.clone(),
                name: own.clone(),
            };
            let written = match &read.table {
                Some(table) => format!("{table}.{own}"),
                None => own.to_string(),
            };
            let path = ["on", written.as_str()];
            let (_, own) = self.find(&read).under(&path)?;
            let other = stored(&reference, other).under(&path)?;
            if own.column_type.tag_kind() != other.column_type.tag_kind()
                || !own.column_type.fits_key()
            {
                let expected = other.column_type.to_string();
                return Err(wrong_type(&own.name, own.column_type, &expected)).under(&path);
            }
            on.push((own.name.clone(), other.name.clone()));
        }
        let compared = BTreeSet::from_iter(on.iter().map(|(_, other)| other));
        if compared != BTreeSet::from_iter(&reference.key) || compared.len() != on.len() {
            let key = Vec::from_iter(reference.key.iter().map(Name::as_str));
            let problem = message!(
                "event_lookup_key",
                "the lookup must use the unique key of `{table}`, so that a line matches at most \
                 one row: compare exactly {key}",
                table = lookup.table,
                key = key.join(", ")
            );
            return Err(problem).under(&["on"]);
        }
        let table = lookup.table.clone();
        self.lookups.push((Join { table, on, through }, reference));
        Ok(())
    }

    fn time(&self, declared: Option<&Name>) -> Result<Name, Message> {
        let Some(name) = declared.or(self.own.time.as_ref()) else {
            return Err(message!(
                "no_time_column",
                "table `{table}` has no time column: add `time` to the source",
                table = self.own.name
            ));
        };
        let time = stored(&self.own, name)?;
        match time.column_type {
            ColumnType::Date | ColumnType::Timestamp => Ok(time.name.clone()),
            other => Err(wrong_type(name, other, "date, timestamp")),
        }
    }

    fn key(&self, names: &[Name]) -> Result<Vec<Column>, Message> {
        let mut key = Vec::new();
        for name in names {
            let part = stored(&self.own, name)?;
            if !part.column_type.fits_key() {
                return Err(wrong_type(name, part.column_type, "text, int, decimal"));
            }
            key.push(part.clone());
        }
        Ok(key)
    }

    fn statuses(&self, statuses: &Statuses) -> Checked<TypedStatuses> {
        let value = self.value(&statuses.value).under(&["value"])?;
        let found = value.column_type;
        if !matches!(found, ColumnType::Text | ColumnType::Int | ColumnType::Bool) {
            return Err(wrong_type(&statuses.value, found, "text, int, bool")).under(&["value"]);
        }
        let mut listed = Vec::new();
        for (status, class) in &statuses.classes {
            let literal = match status {
                Some(status) => status_literal(status, found).under(&[class.name()])?,
                None => Literal::Null,
            };
            listed.push((literal, *class));
        }
        Ok(TypedStatuses { value, listed })
    }

    pub(super) fn condition(&self, scalar: &Scalar) -> Result<Scalar, Message> {
        let value = self.value(scalar)?;
        match value.column_type {
            ColumnType::Bool => Ok(value.scalar),
            other => Err(wrong_type(scalar, other, "bool")),
        }
    }

    pub(super) fn number(&self, scalar: &Scalar) -> Result<TypedValue, Message> {
        let value = self.value(scalar)?;
        match value.column_type {
            ColumnType::Int | ColumnType::Decimal { .. } => Ok(value),
            other => Err(wrong_type(scalar, other, "int, decimal, float")),
        }
    }

    /// The stored column that a reference means, with its table.
    pub(super) fn find(&self, read: &ColumnRef) -> Result<(&TableSchema, &Column), Message> {
        let Some(name) = read.table.as_ref().filter(|name| **name != self.own.name) else {
            return Ok((&self.own, stored(&self.own, &read.name)?));
        };
        match self.lookups.iter().find(|one| one.0.table == *name) {
            Some((_, table)) => Ok((table, stored(table, &read.name)?)),
            None => Err(message!(
                "event_lookup_missing",
                "`{table}` is not among the `lookups` of the source",
                table = name
            )),
        }
    }

    pub(super) fn value(&self, written: &Scalar) -> Result<TypedValue, Message> {
        check_supported(written)?;
        let mut resolved = BTreeMap::new();
        for read in written.columns() {
            let (table, found) = self.find(read)?;
            let reference = ColumnRef {
                table: (table.name != self.own.name).then(|| table.name.clone()),
                name: found.name.clone(),
            };
            resolved.insert(read.clone(), (reference, found.column_type));
        }
        let mut scalar = written.map_columns(&|read| Scalar::Column(resolved[read].0.clone()));
        let column_type = match written {
            Scalar::Column(read) if resolved[read].1 == ColumnType::Float => decimal(FLOAT_SCALE),
            Scalar::Column(read) => resolved[read].1,
            _ => {
                let inputs = BTreeMap::from_iter(resolved.into_values());
                let computed = self.computed_type(&scalar, &inputs)?;
                if has_new_meanings(self.level) {
                    scalar = with_whole_days(&scalar, &|read| inputs.get(read).copied());
                }
                computed
            }
        };
        Ok(TypedValue {
            scalar,
            column_type,
        })
    }

    /// Lets the binder type the expression, over a single table that has all of its `inputs`.
    fn computed_type(
        &self,
        scalar: &Scalar,
        inputs: &BTreeMap<ColumnRef, ColumnType>,
    ) -> Result<ColumnType, Message> {
        let mut flat = self.own.clone();
        flat.columns.clear();
        let mut names = BTreeMap::new();
        for (read, column_type) in inputs {
            let mut name = read.name.clone();
            while flat.column(name.as_str()).is_some() {
                name = Name::new(&format!("{name}_")).map_err(|_| unsupported(scalar))?;
            }
            names.insert(read.clone(), name.clone());
            flat.columns.push(Column::new(name, *column_type));
        }
        let query = Subquery {
            aggregate: Aggregate::Count,
            argument: Some(scalar.map_columns(&|read| column(&names[read]))),
            rows: Rows {
                table: flat.name.clone(),
                join: None,
                filter: None,
            },
        };
        let expr = Expr::Leaf(is_null(Scalar::Subquery(Box::new(query))));
        let scope = Definitions {
            tables: &[flat],
            ..Definitions::default()
        };
        let (plan, _) = bind(&expr, &scope, AsOf(0), "UTC").map_err(|error| error.to_message())?;
        let value_type = match plan.rows.queries.first().map(|query| &query.figure) {
            Some(RowFigure::Aggregate(_, Some(argument))) => argument.value_type,
            _ => ValueType::Null,
        };
        Ok(match value_type {
            ValueType::Bool => ColumnType::Bool,
            ValueType::Int => ColumnType::Int,
            ValueType::Decimal(scale) => decimal(scale),
            ValueType::Text => ColumnType::Text,
            ValueType::Date => ColumnType::Date,
            ValueType::Timestamp => ColumnType::Timestamp,
            ValueType::Set | ValueType::Null => return Err(unsupported(scalar)),
        })
    }
}

pub(super) fn decimal(scale: u8) -> ColumnType {
    ColumnType::Decimal {
        precision: PRECISION,
        scale,
    }
}

pub(super) fn table(name: &Name, scope: &dyn Scope) -> Result<TableSchema, Message> {
    match scope.table(name.as_str()) {
        Some(mut table) => {
            // A child table that comes from a document has not yet inherited its parent's time
            // column.
            if table.time.is_none()
                && let Some(parent) = parent_of(&table, scope)
            {
                table.inherit_from(&parent);
            }
            Ok(table)
        }
        None if scope.business_event(name.as_str()).is_some() => Err(message!(
            "event_reads_event",
            "`{name}` is a business event, and an event can read only tables",
            name
        )),
        None => Err(unknown("table", name.as_str(), &scope.table_names())),
    }
}

/// The column of that name, or the one that the alias `ts` or `event` stands for.
fn stored<'t>(table: &'t TableSchema, name: &Name) -> Result<&'t Column, Message> {
    let aliased = match name.as_str() {
        "ts" => table.time.as_ref(),
        "event" => table.event.as_ref(),
        _ => None,
    };
    let found = table.column(name.as_str());
    let found = found.or_else(|| table.column(aliased?.as_str()));
    found.ok_or_else(|| unknown_column(name, &table.name, &table.columns).to_message())
}

pub(super) fn unknown_column(name: &Name, table: &Name, known: &[Column]) -> BindError {
    let known = known.iter().map(|column| column.name.as_str());
    BindError::UnknownColumn {
        name: name.clone(),
        tables: format!("`{table}`"),
        nearest: nearest(name.as_str(), known).map(str::to_owned),
        is_tag: false,
    }
}

fn status_literal(status: &str, column_type: ColumnType) -> Result<Literal, Message> {
    let literal = match column_type {
        ColumnType::Int => {
            // With one spelling per number, `1` and `01` cannot be in two classes.
            let number = status.parse::<i64>().ok();
            let number = number.filter(|number| number.to_string() == status);
            number.map(|number| Literal::Int(number.into()))
        }
        ColumnType::Bool => status.parse().ok().map(Literal::Bool),
        _ => Some(Literal::Text(status.to_owned())),
    };
    literal.ok_or_else(|| wrong_type(&status, ColumnType::Text, &column_type.to_string()))
}

/// Accepts only expressions that row plans and SQL compute identically, at any time.
fn check_supported(scalar: &Scalar) -> Result<(), Message> {
    let is_excluded = |value: &Scalar| match value {
        Scalar::Arithmetic { op, .. } => *op == ArithmeticOp::Div,
        other => matches!(other, Scalar::Now | Scalar::Today),
    };
    let has_sql = operand_with(scalar, &|_| String::new()).is_ok();
    if !has_sql || scalar.descendants().into_iter().any(is_excluded) {
        return Err(unsupported(scalar));
    }
    Ok(())
}

fn unsupported(value: &Scalar) -> Message {
    message!(
        "event_expression_unsupported",
        "`{value}` is not supported here: an expression must not be NULL, divide, or use now(), \
         today(), days_until_anniversary() or growth(); to scale an amount, multiply it",
        value
    )
}

pub(super) fn wrong_type(
    value: &dyn std::fmt::Display,
    found: ColumnType,
    expected: &str,
) -> Message {
    message!(
        "event_wrong_type",
        "`{value}` has type {found}; expected: {expected}",
        value,
        found,
        expected
    )
}
