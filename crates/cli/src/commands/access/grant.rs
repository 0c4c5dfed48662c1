//! The flags and the output for a grant: a role and its adjustments.

use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser};
use tagma_core::{
    access::{Permission, Role},
    schema::Sensitivity,
};
use tagma_proto::pb::access::v1::Grant;

use crate::output::json_output;

/// A role and its adjustments.
#[derive(Debug, clap::Args)]
pub(super) struct GrantArgs {
    /// Role
    #[arg(long, value_parser = PossibleValuesParser::new(Role::ALL.map(Role::name)))]
    pub(super) role: Option<String>,
    /// Permissions in addition to the role's
    #[arg(long, value_name = "PERMISSION,…", value_delimiter = ',', value_parser = permissions())]
    pub(super) permit: Option<Vec<String>>,
    /// Permissions to withhold
    #[arg(long, value_name = "PERMISSION,…", value_delimiter = ',', value_parser = permissions())]
    pub(super) deny: Option<Vec<String>>,
    /// Highest visible sensitivity, instead of the role's
    #[arg(long, value_name = "LEVEL",
        value_parser = PossibleValuesParser::new(Sensitivity::ALL.map(Sensitivity::name)))]
    pub(super) clearance: Option<String>,
    /// Row scope: a segment expression for the only people who are visible
    // An unset shell variable must not silently grant access to all people.
    #[arg(long, value_name = "EXPR", value_parser = NonEmptyStringValueParser::new())]
    pub(super) scope: Option<String>,
}

fn permissions() -> PossibleValuesParser {
    PossibleValuesParser::new(Permission::ALL.iter().copied().map(Permission::name))
}

impl GrantArgs {
    /// Whether any flag besides `--role` is set.
    pub(super) fn has_adjustments(&self) -> bool {
        self.permit.is_some()
            || self.deny.is_some()
            || self.clearance.is_some()
            || self.scope.is_some()
    }

    /// The grant; `None` without a role.
    pub(super) fn grant(&self) -> Option<Grant> {
        Some(Grant {
            role: self.role.clone()?,
            permit: self.permit.clone().unwrap_or_default(),
            deny: self.deny.clone().unwrap_or_default(),
            clearance: self.clearance.clone().unwrap_or_default(),
            scope: self.scope.clone().unwrap_or_default(),
        })
    }
}

json_output! {
    /// A grant in JSON output.
    pub(super) struct GrantOutput from grant: Grant {
        role: String,
        permit: Vec<String>,
        deny: Vec<String>,
        clearance: Option<String>,
        scope: Option<String>,
    }
}

impl GrantOutput {
    /// One line, such as `marketer +reveal -export, scope: vip`.
    pub(super) fn summary(&self) -> String {
        let mut summary = self.role.clone();
        summary.extend(self.permit.iter().map(|name| format!(" +{name}")));
        summary.extend(self.deny.iter().map(|name| format!(" -{name}")));
        summary.extend(
            self.clearance
                .iter()
                .map(|level| format!(", clearance: {level}")),
        );
        summary.extend(self.scope.iter().map(|scope| format!(", scope: {scope}")));
        summary
    }
}
