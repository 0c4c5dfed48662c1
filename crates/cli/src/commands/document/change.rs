//! `tagma change`.

use std::path::PathBuf;

use tagma_client::{Connection, Failure, request_id};
use tagma_proto::pb::catalog::v1::{ControlChangeRequest, ListChangesRequest, SaveChangeRequest};

use super::{
    change_output::{print_change, print_list},
    source_files,
};
use crate::console::Console;

/// Request, review and publish changes of definitions
#[derive(Debug, clap::Subcommand)]
pub(crate) enum ChangeVerb {
    /// Plan a change and submit it for review, or save it as a draft
    ///
    ///     tagma change create "Raise the VIP threshold" -f definitions/ --prune
    ///     tagma change create "Undo the last run" --rollback-tag vip
    ///     tagma change create "Unused" --delete-tag vip_2024
    #[command(verbatim_doc_comment)]
    Create(CreateArgs),
    /// List the open change requests
    ///
    ///     tagma change list --all
    #[command(verbatim_doc_comment)]
    List {
        /// Include published, rejected and withdrawn requests
        #[arg(long)]
        all: bool,
    },
    /// Show a change request with its plan and history
    ///
    ///     tagma change show 7
    #[command(verbatim_doc_comment)]
    Show {
        /// ID of the change request
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        id: u64,
    },
    /// Submit your draft for review
    ///
    ///     tagma change submit 7
    #[command(verbatim_doc_comment)]
    Submit(ActionArgs),
    /// Approve and publish another user's change request
    ///
    /// A stale plan is made again first. If the new plan differs, nothing is published: review it
    /// and approve again.
    ///
    ///     tagma change approve 7 --revision 1204
    #[command(verbatim_doc_comment)]
    Approve(ActionArgs),
    /// Reject another user's change request, with a comment
    ///
    ///     tagma change reject 7 --comment "Too many people leave"
    #[command(verbatim_doc_comment)]
    Reject(ActionArgs),
    /// Withdraw your change request
    ///
    ///     tagma change withdraw 7
    #[command(verbatim_doc_comment)]
    Withdraw(ActionArgs),
    /// Publish your change request, if the policy requires no approval for it
    ///
    ///     tagma change publish 7
    #[command(verbatim_doc_comment)]
    Publish(ActionArgs),
    /// Plan a change request again, with the current definitions and data
    ///
    ///     tagma change replan 7
    #[command(verbatim_doc_comment)]
    Replan(ActionArgs),
}

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("subject").required(true))]
pub(crate) struct CreateArgs {
    /// What the change is for
    title: String,
    /// YAML files and directories, as for `tagma apply`
    #[arg(short, long = "file", value_name = "DIR|FILE", num_args = 1.., group = "subject")]
    files: Vec<PathBuf>,
    /// Also delete what the files do not define, as `tagma apply --prune` does
    #[arg(long, conflicts_with_all = ["delete_tag", "rollback_tag"])]
    prune: bool,
    /// Tag to delete
    #[arg(long, value_name = "TAG", group = "subject")]
    delete_tag: Option<String>,
    /// Tag to roll back
    #[arg(long, value_name = "TAG", group = "subject")]
    rollback_tag: Option<String>,
    /// Version that --rollback-tag restores [default: the previous version]
    #[arg(long, value_name = "N", conflicts_with_all = ["files", "delete_tag"],
          value_parser = clap::value_parser!(u64).range(1..))]
    version: Option<u64>,
    /// Save a draft instead of submitting it for review
    #[arg(long)]
    draft: bool,
    /// Replace this draft of yours
    #[arg(long, value_name = "ID")]
    replace: Option<u64>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct ActionArgs {
    /// ID of the change request
    id: u64,
    /// Comment for its history
    #[arg(short = 'm', long, value_name = "TEXT")]
    comment: Option<String>,
    /// Fail unless it still has this revision, as `tagma change show` prints it [default: any]
    #[arg(long, value_name = "N")]
    revision: Option<u64>,
}

pub(crate) async fn run(
    verb: &ChangeVerb,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let list = |id| connection.list_changes(ListChangesRequest { id });
    let (action, args) = match verb {
        ChangeVerb::Create(args) => return create(args, connection, console).await,
        ChangeVerb::List { all } => return print_list(list(0).await?.changes, *all, console),
        ChangeVerb::Show { id } => {
            return print_change(list(*id).await?.changes.pop().unwrap_or_default(), console);
        }
        ChangeVerb::Submit(args) => ("submit", args),
        ChangeVerb::Approve(args) => ("approve", args),
        ChangeVerb::Reject(args) => ("reject", args),
        ChangeVerb::Withdraw(args) => ("withdraw", args),
        ChangeVerb::Publish(args) => ("publish", args),
        ChangeVerb::Replan(args) => ("replan", args),
    };
    let revision = match args.revision {
        Some(revision) => revision,
        None => list(args.id)
            .await?
            .changes
            .pop()
            .map_or(0, |one| one.revision),
    };
    let request = ControlChangeRequest {
        id: args.id,
        action: action.to_owned(),
        revision,
        comment: args.comment.clone().unwrap_or_default(),
        request_id: request_id(),
    };
    let change = connection
        .control_change(request)
        .await?
        .change
        .unwrap_or_default();
    if change.state == "published" {
        connection.wait_served(change.revision).await?;
    }
    print_change(change, console)
}

async fn create(
    args: &CreateArgs,
    connection: &Connection,
    console: &mut Console,
) -> Result<(), Failure> {
    let files = (!args.files.is_empty()).then(|| source_files::read(&args.files));
    let request = SaveChangeRequest {
        title: args.title.clone(),
        files: files.transpose()?.unwrap_or_default(),
        prune: args.prune,
        edits: Vec::new(),
        delete_tag: args.delete_tag.clone().unwrap_or_default(),
        rollback_tag: args.rollback_tag.clone().unwrap_or_default(),
        rollback_version: args.version.unwrap_or(0),
        draft: args.draft,
        id: args.replace.unwrap_or(0),
        request_id: request_id(),
    };
    let saved = connection.save_change(request).await?;
    print_change(saved.change.unwrap_or_default(), console)
}
