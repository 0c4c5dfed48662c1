//! What a tag's query is found to be.

use std::collections::BTreeSet;

use arrow::datatypes::{DataType, TimeUnit};
use datafusion::common::tree_node::TreeNodeRecursion;
use datafusion::logical_expr::LogicalPlan;
use tagma_core::schema::TagKind;

use super::earliest_times::{ScanBounds, scan_bounds};
use super::error::{Error, not_local};
use super::lists::{check_lists, check_times};
use super::live::LiveForm;
use super::local::rows_of;
use super::person::person_columns;
use crate::arrow_types::ONEID;
use crate::session::{Family, family, in_sql_terms};
use crate::tables::PEOPLE;

/// The column that holds a tag's values.
pub(crate) const VALUE: &str = "value";

const COMPUTED: &str = "`oneid` in the result must be the unchanged `oneid` column of a table";

/// Whom a query has to see for the value of one person.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reach {
    /// The person alone: each shard answers for its own people.
    Person,
    /// Everybody.
    Everybody,
}

/// A query that computes a tag.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TagQuery {
    /// Whom it has to see.
    pub reach: Reach,
    /// Tables that it reads, `people` excepted.
    pub reads_tables: BTreeSet<String>,
    /// Tags that it reads.
    pub reads_tags: BTreeSet<String>,
    /// (table, column) of the columns that it reads.
    pub reads_columns: BTreeSet<(String, String)>,
    /// How far back each of its scans reads, at the `as_of` that it was planned for.
    pub scans: Vec<ScanBounds>,
    /// Whether its result may depend on `as_of`.
    pub reads_clock: bool,
    /// The type of its values before they become the tag's.
    pub value_type: DataType,
    /// How it follows its rows, where it was asked for as a live tag.
    pub live: Option<LiveForm>,
    /// What is valid in its SQL but probably not what was meant.
    pub warnings: Vec<String>,
}

/// Whom the query of a tag has to see, by the plan as it was written.
///
/// # Errors
/// [`Error`] where it computes no tag at all.
pub(crate) fn reach(plan: &LogicalPlan) -> Result<Reach, Error> {
    match check_written(plan) {
        Ok(()) => Ok(Reach::Person),
        Err(Error::NotLocal { .. }) => {
            let oneid = names(plan).iter().position(|name| *name == ONEID);
            match oneid.is_some_and(|number| person_columns(plan)[number]) {
                true => Ok(Reach::Everybody),
                false => Err(Error::NoPerson),
            }
        }
        Err(error) => Err(error),
    }
}

fn names(plan: &LogicalPlan) -> Vec<&str> {
    let fields = plan.schema().fields().iter();
    fields.map(|field| field.name().as_str()).collect()
}

/// Checks the plan as it was written: columns, locality, lists.
///
/// # Errors
/// [`Error`] with the reason; nothing else is planned then.
pub(crate) fn check_written(plan: &LogicalPlan) -> Result<(), Error> {
    let names = names(plan);
    let fits = names.len() == 2 && names.contains(&ONEID) && names.contains(&VALUE);
    if !fits {
        return Err(Error::Columns {
            found: format!("`{}`", names.join("`, `")),
        });
    }
    check_lists(plan)?;
    let rows = rows_of(plan, None)?;
    let oneid = names.iter().position(|name| *name == ONEID);
    if !oneid.is_some_and(|n| rows.oneids.contains(&n)) {
        return Err(not_local(COMPUTED));
    }
    Ok(())
}

/// Describes the optimised plan and checks the type of its values.
///
/// # Errors
/// `Type` where values of that type cannot be the tag's.
pub(crate) fn describe(plan: &LogicalPlan, kind: TagKind, reach: Reach) -> Result<TagQuery, Error> {
    let value = plan.schema().fields().iter().find(|f| f.name() == VALUE);
    let value_type = value.map_or(DataType::Null, |f| f.data_type().clone());
    check_type(kind, &value_type)?;
    check_times(plan)?;
    let mut query = TagQuery {
        reach,
        reads_tables: BTreeSet::new(),
        reads_tags: BTreeSet::new(),
        reads_columns: BTreeSet::new(),
        scans: scan_bounds(plan).map_err(|e| not_local(&e.to_string()))?,
        // The optimizer has replaced the clock with constants.
        reads_clock: true,
        value_type,
        live: None,
        warnings: Vec::new(),
    };
    add_reads(&mut query, plan).map(|()| query)
}

/// Adds the tables, tags and columns that `plan` scans to `query`.
pub(crate) fn add_reads(query: &mut TagQuery, plan: &LogicalPlan) -> Result<(), Error> {
    let walked = plan.apply_with_subqueries(|node| {
        if let LogicalPlan::TableScan(scan) = node {
            let table = scan.table_name.table();
            let fields = scan.projected_schema.fields();
            let names = fields.iter().map(|field| field.name().clone());
            if table == PEOPLE {
                query.reads_tags.extend(names.filter(|name| name != ONEID));
            } else {
                query.reads_tables.insert(table.to_owned());
                // No filter is pushed down exactly, so filtered columns are projected too.
                let columns = names.map(|name| (table.to_owned(), name));
                query.reads_columns.extend(columns);
            }
        }
        Ok(TreeNodeRecursion::Continue)
    });
    walked.map(drop).map_err(|e| not_local(&e.to_string()))
}

/// Checks that values of type `found` can be those of a tag of this kind.
pub(crate) fn check_type(kind: TagKind, found: &DataType) -> Result<(), Error> {
    let family = family(found);
    let fits = match kind {
        _ if family == Family::Null => true,
        TagKind::Bool => family == Family::Bool,
        TagKind::Category | TagKind::Text => family == Family::Text,
        TagKind::Set => matches!(family, Family::Text | Family::Set),
        TagKind::Int => {
            family == Family::Number && !matches!(found, DataType::Decimal128(_, s) if *s != 0)
        }
        TagKind::Decimal { .. } => family == Family::Number,
        TagKind::Date => family == Family::Date,
        TagKind::Timestamp => matches!(found, DataType::Timestamp(TimeUnit::Microsecond, _)),
    };
    if fits {
        return Ok(());
    }
    Err(Error::Type {
        found: in_sql_terms(&found.to_string()),
        kind,
        instead: instead(kind),
    })
}

fn instead(kind: TagKind) -> String {
    match kind {
        TagKind::Bool => "use a boolean expression".into(),
        TagKind::Category | TagKind::Text => "CAST(… AS TEXT)".into(),
        TagKind::Set => "CAST(… AS TEXT) and return one row per element of a person's set".into(),
        TagKind::Int => "CAST(… AS BIGINT)".into(),
        TagKind::Decimal { precision, scale } => {
            format!("CAST(… AS DECIMAL({precision}, {scale}))")
        }
        TagKind::Date => "CAST(… AS DATE)".into(),
        TagKind::Timestamp => "CAST(… AS TIMESTAMP)".into(),
    }
}
