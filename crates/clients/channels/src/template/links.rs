//! `link('URL', NAME=VALUE, …)`: a tracked link whose target gets query parameters.

use minijinja::{Error, ErrorKind, Value, value::Kwargs};

/// The parameters travel in the link, so this limits its length.
const PARAMETER_BYTES_MAX: usize = 1_000;

/// Returns one message's link to one URL, with the given query parameters.
pub type LinkBuilder = Box<dyn Fn(&[(String, String)]) -> String + Send + Sync>;

/// The function that a template calls with the parameters.
pub(super) fn function(build: LinkBuilder) -> Value {
    Value::from_function(move |arguments: Kwargs| -> Result<Value, Error> {
        Ok(Value::from_safe_string(build(&parameters(&arguments)?)))
    })
}

/// The arguments as text, sorted by name.
fn parameters(arguments: &Kwargs) -> Result<Vec<(String, String)>, Error> {
    let (mut parameters, mut bytes) = (Vec::new(), 0);
    for name in arguments.args() {
        let value: Value = arguments.get(name)?;
        if value.is_undefined() {
            return Err(ErrorKind::UndefinedError.into());
        }
        let mut text = value.to_string();
        if value.is_number() && text.ends_with(".0") {
            text.truncate(text.len() - 2);
        }
        bytes += name.len() + text.len() + 2;
        parameters.push((name.to_owned(), text));
    }
    if bytes > PARAMETER_BYTES_MAX {
        let problem = "the parameters of a link are too long";
        return Err(Error::new(ErrorKind::InvalidOperation, problem));
    }
    parameters.sort();
    Ok(parameters)
}
