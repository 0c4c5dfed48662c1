//! Stages and compares the catalog record that holds the tag policy.

use tagma_core::{
    ErrorKind,
    access::Permission,
    catalog::{
        ApplyDocuments, Catalog, ChangeKind, Expected, POLICY_PREFIX, Preview, RecordChange,
    },
    document::{Definition, TagPolicy, key_changes},
};

use crate::{
    error::{Error, Result},
    service::{
        approval::rules::stored_policy,
        catalog::{definitions::CatalogService, delivery_documents::unchanged},
    },
};

impl CatalogService {
    /// Adds a policy to `documents`. It replaces the stored one, whatever its name. An unchanged
    /// policy needs no permission, so that one repository can hold all documents.
    pub(in crate::service::catalog) fn stage_policy(
        &self,
        catalog: &Catalog,
        policies: &[TagPolicy],
        documents: &mut ApplyDocuments,
    ) -> Result<()> {
        let invalid = |message: &str| Err(Error::new(ErrorKind::Invalid, message));
        let policy = match policies {
            [] => return Ok(()),
            [policy] => policy,
            _ => return invalid("a cluster has one policy: merge the `policy` documents"),
        };
        let key = |policy: &TagPolicy| format!("{POLICY_PREFIX}{}", policy.name);
        let known = stored_policy(catalog)?;
        if known.as_ref() == Some(policy) {
            documents.records.push(unchanged(key(policy)));
            return Ok(());
        }
        self.context.caller.require(Permission::ManagePolicy)?;
        if policy.has_approval_rules() && self.context.access.is_none() {
            return invalid("`approval` requires a second user: start the server with --auth");
        }
        let records = &mut documents.records;
        records.push(RecordChange::put(
            key(policy),
            Expected::Any,
            policy.to_json(),
        ));
        let renamed = known.filter(|known| known.name != policy.name);
        records.extend(renamed.map(|old| RecordChange::delete(key(&old), Expected::Any)));
        Ok(())
    }
}

/// Adds the keys that differ to the planned change of the policy.
pub(in crate::service::catalog) fn add_policy_keys(
    before: &Catalog,
    preview: &mut Preview,
) -> Result<()> {
    let keys = |policy: Option<TagPolicy>| policy.map(|one| one.said()).unwrap_or_default();
    for planned in &mut preview.changes {
        if planned.change.document == "policy" && planned.change.change == ChangeKind::Changed {
            let (old, new) = (stored_policy(before)?, stored_policy(&preview.after)?);
            planned.keys = key_changes(&keys(old), &keys(new));
        }
    }
    Ok(())
}
