//! Staff tasks: follow-ups that campaigns assign to a user or a store.

mod model;
mod service;
mod template;

pub use self::model::{TASK_OUTCOMES, Task, TaskList, TaskQuery, TaskViewer};
pub(crate) use self::template::TaskTemplate;
