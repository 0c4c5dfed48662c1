//! The parameters of a prepared statement: from a driver's Arrow row to the statement's handle.
//!
//! A handle is the statement's text, or [`BOUND`] and a `QueryRequest` with text and values.

use std::panic::{AssertUnwindSafe, catch_unwind};

use arrow::{
    array::{Array, AsArray, RecordBatch},
    compute::cast,
    datatypes::{
        DataType, Date32Type, DurationMicrosecondType, Field, IntervalMonthDayNanoType,
        IntervalUnit, Schema, TimeUnit, TimestampMicrosecondType,
    },
    error::ArrowError,
    util::display::array_value_to_string,
};
use arrow_flight::{
    FlightData, sql::server::PeekableFlightDataStream, utils::flight_data_to_batches,
};
use futures::TryStreamExt;
use prost::Message;
use tagma_cells::check_ipc_message;
use tagma_core::{
    limits::SEGMENT_NODES_MAX,
    time::{print_date, print_timestamp},
};
use tagma_proto::pb::sql::v1::{Parameter, QueryRequest};
use tonic::Status;

use super::super::convert::{invalid, status};
use crate::service::{ParameterType, ScalarType};

/// The first byte of a handle that has parameter values. No UTF-8 text starts with it.
const BOUND: u8 = 0xff;

/// The maximum size of the messages in which a driver sends parameters, and of the values as text.
const PARAMETER_BYTES_MAX: usize = 1024 * 1024;

/// The text of a prepared statement, and its parameters.
pub(super) fn statement_of(handle: &[u8]) -> Result<(String, Vec<Parameter>), Status> {
    let statement = match handle {
        [BOUND, request @ ..] => {
            let request = QueryRequest::decode(request).ok();
            request.map(|request| (request.sql, request.parameters))
        }
        text => String::from_utf8(text.to_vec()).ok().zip(Some(Vec::new())),
    };
    statement.ok_or_else(|| {
        invalid("invalid prepared statement handle: it was not issued by this server")
    })
}

pub(super) fn bound_handle(sql: String, parameters: Vec<Parameter>) -> Vec<u8> {
    let request = QueryRequest {
        sql,
        parameters,
        ..QueryRequest::default()
    };
    [vec![BOUND], request.encode_to_vec()].concat()
}

pub(super) fn parameter_schema(types: &[ParameterType]) -> Schema {
    let fields = types.iter().enumerate();
    let fields =
        fields.map(|(index, own)| Field::new(format!("${}", index + 1), own.data_type(), true));
    Schema::new(fields.collect::<Vec<_>>())
}

/// Reads the one row of values that a driver sends.
pub(super) async fn received_parameters(
    mut stream: PeekableFlightDataStream,
) -> Result<Vec<Parameter>, Status> {
    let (mut messages, mut bytes) = (Vec::new(), 0);
    while let Some(message) = stream.try_next().await? {
        bytes += message.data_header.len() + message.data_body.len() + 1;
        if bytes > PARAMETER_BYTES_MAX {
            return Err(invalid("the parameters exceed 1 MiB"));
        }
        // The first message may have only the command.
        if !message.data_header.is_empty() {
            check_ipc_message(&message.data_header).map_err(status)?;
            messages.push(message);
        }
    }
    // Arrow panics on some malformed messages.
    let decoded = catch_unwind(AssertUnwindSafe(|| parameters(&messages)));
    let decoded = decoded.map_err(|_| invalid("the parameters are not valid Arrow data"))?;
    decoded.map_err(|error| invalid(format!("the parameters cannot be read: {error}")))
}

fn unsupported(reason: impl Into<String>) -> ArrowError {
    ArrowError::InvalidArgumentError(reason.into())
}

fn parameters(messages: &[FlightData]) -> Result<Vec<Parameter>, ArrowError> {
    if messages.is_empty() {
        return Ok(Vec::new());
    }
    let mut batches = flight_data_to_batches(messages)?;
    batches.retain(|batch| batch.num_rows() > 0 && batch.num_columns() > 0);
    let row: &RecordBatch = match batches.as_slice() {
        [] => return Ok(Vec::new()),
        [row] if row.num_rows() == 1 => row,
        _ => return Err(unsupported("a query runs with one row of values")),
    };
    let (mut parameters, mut bytes) = (Vec::new(), 0);
    for column in row.columns() {
        let parameter = parameter(column)?;
        bytes += parameter.value.as_ref().map_or(0, String::len);
        if bytes > PARAMETER_BYTES_MAX {
            return Err(unsupported("the values exceed 1 MiB"));
        }
        parameters.push(parameter);
    }
    Ok(parameters)
}

/// The first value of `column`. NULL and an empty array get the type that the statement implies.
fn parameter(column: &dyn Array) -> Result<Parameter, ArrowError> {
    let untyped = |value: Option<&str>| Parameter {
        r#type: String::new(),
        value: value.map(str::to_owned),
    };
    let elements = match column.data_type() {
        DataType::Union(..) => return parameter(&column.as_union().value(0)),
        DataType::Null => return Ok(untyped(None)),
        _ if column.is_null(0) => return Ok(untyped(None)),
        DataType::List(_) => Some(column.as_list::<i32>().value(0)),
        DataType::LargeList(_) => Some(column.as_list::<i64>().value(0)),
        _ => None,
    };
    if elements.as_ref().is_some_and(|own| own.is_empty()) {
        return Ok(untyped(Some("[]")));
    }
    let data_type = column.data_type();
    let of_type = ParameterType::of(data_type)
        .ok_or_else(|| unsupported(format!("a parameter cannot have the type {data_type}")))?;
    let value = match elements {
        Some(elements) => Some(array_text(&elements, of_type.scalar)?),
        None => text(column, of_type.scalar)?,
    };
    let r#type = of_type.to_string();
    Ok(Parameter { r#type, value })
}

fn array_text(elements: &dyn Array, of_type: ScalarType) -> Result<String, ArrowError> {
    let (mut texts, mut bytes) = (Vec::new(), 0);
    for index in 0..elements.len() {
        let text = text(&elements.slice(index, 1), of_type)?;
        bytes += text.as_ref().map_or(0, String::len);
        if bytes > PARAMETER_BYTES_MAX || index >= SEGMENT_NODES_MAX {
            return Err(unsupported("an array has too many elements"));
        }
        texts.push(text);
    }
    Ok(serde_json::Value::from(texts).to_string())
}

/// The first value of `column` in the form of [`Parameter::value`].
fn text(column: &dyn Array, of_type: ScalarType) -> Result<Option<String>, ArrowError> {
    let micros = TimeUnit::Microsecond;
    let column = match (of_type, column.data_type()) {
        (ScalarType::Date, _) => cast(column, &DataType::Date32)?,
        (_, DataType::Timestamp(_, zone)) => {
            cast(column, &DataType::Timestamp(micros, zone.clone()))?
        }
        (_, DataType::Duration(_)) => cast(column, &DataType::Duration(micros))?,
        (ScalarType::Interval, _) => cast(column, &DataType::Interval(IntervalUnit::MonthDayNano))?,
        _ => column.slice(0, 1),
    };
    if column.is_null(0) {
        return Ok(None);
    }
    Ok(Some(match column.data_type() {
        DataType::Date32 => print_date(column.as_primitive::<Date32Type>().value(0)),
        DataType::Timestamp(_, zone) => {
            let text = print_timestamp(column.as_primitive::<TimestampMicrosecondType>().value(0));
            // Without a zone, it is a local time.
            text.replace('Z', if zone.is_some() { "Z" } else { "" })
        }
        DataType::Duration(_) => {
            let micros = column.as_primitive::<DurationMicrosecondType>().value(0);
            format!("{micros} microseconds")
        }
        DataType::Interval(_) => {
            let parts = column.as_primitive::<IntervalMonthDayNanoType>().value(0);
            let micros = parts.nanoseconds / 1_000;
            format!(
                "{} months {} days {micros} microseconds",
                parts.months, parts.days
            )
        }
        _ => array_value_to_string(&column, 0)?,
    }))
}
