//! Runs the command line in this process against a fake cluster, and captures its output.

use std::{
    io::{self, Write},
    sync::{Arc, Mutex},
};

use tagma_fake_cluster::Server;

/// Something that commands can be run against.
pub(crate) trait RunTagma {
    /// Runs `tagma ARGUMENTS`: exit code, standard output, standard error.
    async fn tagma(&self, arguments: &[&str]) -> (u8, String, String);
}

impl RunTagma for Server {
    async fn tagma(&self, arguments: &[&str]) -> (u8, String, String) {
        let mut fixed = vec!["tagma", "--endpoint", self.endpoint.as_str()];
        if !arguments.contains(&"--request-timeout") {
            fixed.extend(["--request-timeout", "5s"]);
        }
        let arguments = fixed.iter().chain(arguments).map(|a| (*a).into());
        let (data, rest) = (Sink::default(), Sink::default());
        let code = crate::run_on(arguments, Box::new(data.clone()), Box::new(rest.clone())).await;
        (code, data.text(), rest.text())
    }
}

/// A stream that is kept.
#[derive(Clone, Default)]
pub(crate) struct Sink(Arc<Mutex<Vec<u8>>>);

impl Sink {
    pub(crate) fn text(&self) -> String {
        String::from_utf8(self.0.lock().expect("not poisoned").clone()).expect("UTF-8")
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0
            .lock()
            .expect("not poisoned")
            .extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
