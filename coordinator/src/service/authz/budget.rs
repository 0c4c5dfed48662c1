//! Daily budgets: the people whom a caller without `export` sees, and the partner results that a
//! caller without `reveal` gets. `tagma_audit::DailyBudgets` does the counting.

use futures::{FutureExt, StreamExt, TryStreamExt, stream};
use tagma_audit::{AuditEvent, Category, Disclosure, Spending};
use tagma_core::{
    Diagnostic, ErrorKind, Message, OneId,
    access::{Permission, Role},
    message,
    schema::Name,
    time::{TimeError, local_date, zone},
};

use crate::{
    clock::now_micros,
    error::{Error, Result},
    query::{MemberParts, people_of},
    service::Context,
};

/// One of the two budgets.
struct Budget {
    /// The permission that exempts a caller from this budget.
    exemption: Permission,
    /// The action of its audit records.
    action: &'static str,
    /// What it counts, in messages.
    unit: &'static str,
    diagnostic: &'static str,
}

const PEOPLE: Budget = Budget {
    exemption: Permission::Export,
    action: "Budget/People",
    unit: "people",
    diagnostic: "daily_people_exceeded",
};

const PARTNER_RESULTS: Budget = Budget {
    exemption: Permission::Reveal,
    action: "Budget/PartnerResults",
    unit: "partner results",
    diagnostic: "daily_partner_results_exceeded",
};

impl Context {
    /// Whether the people whom the caller sees count against a daily budget.
    pub(crate) fn has_people_budget(&self) -> bool {
        !self.caller.allows(PEOPLE.exemption)
    }

    /// Whether the caller's lookups by identifier are exempt from the daily budget. They are for
    /// services and standalone tokens, because a program looks up every customer whom it serves.
    pub(in crate::service) fn has_free_lookups(&self) -> bool {
        self.caller.principal().is_some_and(|known| {
            known.grant.role == Role::Service || known.actor.starts_with("token:")
        })
    }

    /// Charges the people whom a response is about to show to the caller's daily budget.
    ///
    /// # Errors
    /// PermissionDenied beyond the budget; Unavailable if it cannot be recorded.
    pub(crate) async fn spend_people(&self, people: &[OneId]) -> Result<()> {
        if people.is_empty() || !self.has_people_budget() {
            return Ok(());
        }
        self.spend(Disclosure::People(people), None).boxed().await
    }

    /// Charges the example people of a response that is useful without them. Beyond the budget,
    /// returns a warning, and the examples must be omitted.
    ///
    /// # Errors
    /// Unavailable if the budget cannot be recorded.
    pub(in crate::service) async fn spend_examples(
        &self,
        people: &[OneId],
    ) -> Result<Option<Message>> {
        match self.spend_people(people).await {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(Some(message!(
                "examples_omitted",
                "example people are omitted: {error}",
                error
            ))),
            spent => spent.map(|()| None),
        }
    }

    /// Charges all members in `parts` to the daily budget before the first one is returned. The
    /// list is buffered, which is cheap because a caller with a budget can list only 1,000 at a
    /// time.
    ///
    /// # Errors
    /// As [`Context::spend_people`], and those of the `parts` stream.
    pub(in crate::service) async fn spend_members(
        &self,
        parts: MemberParts,
    ) -> Result<MemberParts> {
        if !self.has_people_budget() {
            return Ok(parts);
        }
        let (parts, mut people): (Vec<_>, _) = (parts.try_collect().await?, Vec::new());
        for part in &parts {
            people.extend(people_of(part)?);
        }
        self.spend_people(&people).await?;
        Ok(stream::iter(parts).map(Ok).boxed())
    }

    /// Charges results about a partner audience to the daily budget, before they are computed.
    ///
    /// # Errors
    /// As [`Context::spend_people`].
    pub(in crate::service) async fn spend_partner_results(
        &self,
        partner: &Name,
        results: u64,
    ) -> Result<()> {
        if self.caller.allows(PARTNER_RESULTS.exemption) {
            return Ok(());
        }
        let disclosure = Disclosure::PartnerResults(results);
        self.spend(disclosure, Some(partner)).boxed().await
    }

    async fn spend(&self, disclosure: Disclosure<'_>, partner: Option<&Name>) -> Result<()> {
        let Some(access) = &self.access else {
            return Ok(());
        };
        let (budget, limit) = match disclosure {
            Disclosure::People(_) => (&PEOPLE, access.daily_people),
            Disclosure::PartnerResults(_) => (&PARTNER_RESULTS, access.daily_partner_results),
        };
        let zone_name = self.cluster()?.zone;
        let day = zone(&zone_name).and_then(|zone| local_date(now_micros(), zone));
        let day = day.map_err(|error: TimeError| Error::wrap(error.kind(), &error))?;
        let actor = self.caller.actor();
        let spending = access.budgets.spend(actor, day, disclosure, limit).await?;
        if spending.cost > 0 {
            let mut event = self.budget_event(budget, spending, limit);
            let partner = partner.map(|name| ("partner".to_owned(), name.to_string()));
            event.details.extend(partner);
            access.audit.record(event);
        }
        if spending.is_granted {
            return Ok(());
        }
        let (unit, cost, exemption) = (budget.unit, spending.cost, budget.exemption);
        let left = limit.saturating_sub(spending.used);
        let message = format!(
            "without the `{exemption}` permission, `{actor}` may see {limit} {unit} a day; this \
             request needs {cost} and {left} are left: wait until midnight ({zone_name}), or ask \
             an admin for the permission"
        );
        let diagnostic = Diagnostic::new(budget.diagnostic)
            .with("limit", limit)
            .with("needed", cost)
            .with("left", left);
        Err(Error::new(ErrorKind::PermissionDenied, message).with_diagnostic(diagnostic))
    }

    /// A separate audit event for the spending, because the leader cannot add details to the record
    /// of a forwarded request.
    fn budget_event(&self, budget: &Budget, spending: Spending, limit: u64) -> AuditEvent {
        let (caller, Spending { cost, used, .. }) = (&self.caller, spending);
        let (category, outcome, used) = if spending.is_granted {
            (Category::View, "ok", used + cost)
        } else {
            (Category::Denied, ErrorKind::PermissionDenied.name(), used)
        };
        let details = [("cost", cost), ("used", used), ("limit", limit)];
        let details = details.map(|(key, number)| (key.to_owned(), number.to_string()));
        AuditEvent {
            actor: caller.actor().to_owned(),
            token_id: caller.principal().and_then(|known| known.token_id.clone()),
            address: caller.address().map(|address| address.to_string()),
            request_id: caller.request_id().to_owned(),
            action: budget.action.to_owned(),
            category,
            outcome: outcome.to_owned(),
            details: details.into(),
        }
    }
}
