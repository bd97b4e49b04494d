//! Creates, changes and deletes links.

use barnabas_metadata::link::{
    DesiredState, Link, LinkDefinition, LinkPhase, LinkState, LinkStatus,
};

use super::definition::{Create, Update, with_difference};
use super::session::{LinkApi, OBSERVATION_TIMEOUT, Session, wrong_state};
use super::tables::problem_line;
use crate::admin::extensions::note_extensions_level;
use crate::admin::managed::link_note;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::output::Report;
use crate::output::changes::Changes;
use crate::output::undo::Undo;

pub(super) async fn create(cluster: &Cluster, create: &Create) -> Result<Report> {
    let (name, definition) = (&create.name, create.definition()?);
    let old = Box::pin(cluster.links()).await?.into_iter().find(|it| it.name == *name);
    let link = old.unwrap_or(Link { name: name.clone(), is_deleted: true, ..Link::default() });
    if !link.is_deleted {
        let text = format!("link {name} already exists: use `barnabas link update`");
        return Err(Error::Failed(text));
    }
    if link.phase != LinkPhase::Mirroring {
        return Err(wrong_state(&link));
    }
    let mut changes = Changes::new("created", create.dry_run);
    changes.undo(Undo::new("link delete").argument(name));
    Box::pin(note_extensions_level(cluster, "link", &mut changes)).await?;
    if !create.dry_run {
        let status = LinkStatus { link, ..LinkStatus::default() };
        let mut session = Session { api: cluster, status };
        session.change(&definition).await?;
        let has_news = |it: &LinkStatus| {
            !it.link.is_copying() || it.topic_count > 0 || !it.problems.is_empty()
        };
        if !session.until(OBSERVATION_TIMEOUT, has_news).await {
            changes.note(format!("nothing is copied yet: check `barnabas link describe {name}`"));
        }
        session.status.problems.iter().for_each(|it| changes.note(problem_line(it)));
    }
    changes.record(name, Ok(()));
    Ok(changes.report())
}

pub(super) async fn update(cluster: &Cluster, update: &Update) -> Result<Report> {
    let name = &update.name;
    let mut session = Session { api: cluster, status: cluster.status(name, true).await? };
    let link = session.status.link.clone();
    if !link.is_copying() && link.state() != LinkState::Paused {
        return Err(wrong_state(&link));
    }
    let new = update.apply(&link.definition)?;
    let mut changes = changes_of(&link, "changed", update.dry_run);
    if new == link.definition {
        changes.skip(name, "unchanged");
        return Ok(changes.report());
    }
    let dropped = session.status.topics.iter().filter(|it| !new.selects_topic(&it.name)).count();
    if dropped > 0 {
        changes.note(format!(
            "copies that are no longer selected: {dropped}: they stay read-only and block a \
             promotion until you delete them or another link selects them"
        ));
    }
    if !update.dry_run {
        session.change(&new).await?;
    }
    changes.undo(with_difference(Undo::new("link update").argument(name), &new, &link.definition));
    changes.record(name, Ok(()));
    Ok(changes.report())
}

/// Pauses or resumes a link.
pub(super) async fn set_state(
    api: &impl LinkApi,
    name: &str,
    state: DesiredState,
    dry_run: bool,
) -> Result<Report> {
    let mut session = Session::open(api, name).await?;
    let link = &session.status.link;
    let (goal, done, undo) = match state {
        DesiredState::Paused => (LinkState::Paused, "paused", "link resume"),
        _ => (LinkState::Mirroring, "resumed", "link pause"),
    };
    if !matches!(link.state(), LinkState::Mirroring | LinkState::Paused) {
        return Err(wrong_state(link));
    }
    let mut changes = changes_of(link, done, dry_run);
    if link.state() == goal {
        changes.skip(name, "unchanged");
        return Ok(changes.report());
    }
    if !dry_run {
        // Only a change of the requested state ends the pause after a restore.
        if link.definition.state == state {
            session.request(DesiredState::Paused).await?;
        }
        session.request(state).await?;
    }
    changes.undo(Undo::new(undo).argument(name));
    changes.record(name, Ok(()));
    Ok(changes.report())
}

pub(super) async fn delete(cluster: &Cluster, name: &str, dry_run: bool) -> Result<Report> {
    let LinkStatus { link, topic_count, .. } = cluster.status(name, false).await?;
    let mut changes = changes_of(&link, "deleted", dry_run);
    match link.phase {
        LinkPhase::Mirroring if topic_count == 0 => {}
        LinkPhase::Mirroring => changes.note(format!(
            "topics that stay read-only: {topic_count}: link them again, delete them, or run \
             `barnabas link failover {name}`"
        )),
        LinkPhase::Stopping(_) => changes.note("the cut-over still completes".to_owned()),
        LinkPhase::Finished(_) => changes.note(
            "without the link, late writes to the source cannot be detected or listed".to_owned(),
        ),
    }
    if link.is_deleted {
        changes.skip(name, "already deleted");
        return Ok(changes.report());
    }
    if !dry_run {
        Box::pin(cluster.delete_link(name)).await?;
    }
    if link.phase == LinkPhase::Mirroring && link.definition.owner.is_none() {
        let undo = Undo::new("link create").argument(name);
        let undo = if link.is_copying() { undo } else { undo.flag("paused") };
        changes.undo(with_difference(undo, &LinkDefinition::default(), &link.definition));
    }
    changes.record(name, Ok(()));
    Ok(changes.report())
}

fn changes_of(link: &Link, done: &'static str, dry_run: bool) -> Changes {
    let mut changes = Changes::new(done, dry_run);
    if let Some(note) = link_note(link) {
        changes.note(note);
    }
    changes
}
