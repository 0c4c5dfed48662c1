//! The errors in a file of documents, which are all reported together.

use std::fmt;

use crate::{diagnostic::Diagnostic, error::ErrorKind};

/// The maximum number of reported errors. Parsing stops after the document that exceeds it.
pub(super) const FAULTS_MAX: usize = 100;

/// One error in a document.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// Number of the document in its file, from 1.
    pub document: u32,
    /// Line in the file, from 1.
    pub line: u32,
    /// What is wrong.
    pub problem: String,
    /// What to do, where that is not obvious.
    pub hint: Option<String>,
    /// The problem's message ID and arguments, for translation; `None` if it has no ID.
    pub diagnostic: Option<Diagnostic>,
}

/// The errors in a file, at least one, sorted by line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DocumentError {
    /// The file's name as it was given.
    pub file: String,
    /// What is wrong.
    pub faults: Vec<Fault>,
}

impl DocumentError {
    /// Always [`ErrorKind::Invalid`].
    pub fn kind(&self) -> ErrorKind {
        ErrorKind::Invalid
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}: document {}: {}",
            self.line, self.document, self.problem
        )?;
        match &self.hint {
            Some(hint) => write!(f, "; {hint}"),
            None => Ok(()),
        }
    }
}

impl fmt::Display for DocumentError {
    /// One error per line: `file:line: document n: problem; hint`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, fault) in self.faults.iter().take(FAULTS_MAX).enumerate() {
            let between = if index == 0 { "" } else { "\n" };
            write!(f, "{between}{}:{fault}", self.file)?;
        }
        if self.faults.len() > FAULTS_MAX {
            write!(f, "\nonly the first {FAULTS_MAX} errors are shown")?;
        }
        Ok(())
    }
}

impl std::error::Error for DocumentError {}
