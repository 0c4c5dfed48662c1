//! Staff tasks: follow-ups that campaigns assign to a user or a store.

mod erase;
mod goal;
mod model;
mod owner;
mod phone;
mod service;
mod template;

pub use self::model::{TASK_OUTCOMES, Task, TaskList, TaskQuery, TaskViewer};
pub use self::phone::PhoneState;
pub(crate) use self::template::TaskTemplate;
