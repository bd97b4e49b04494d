//! Reads and writes namespaced objects as JSON.

use kube::Api;
use kube::api::{DeleteParams, DynamicObject, ListParams, Patch, PatchParams, PostParams};
use serde_json::{Value, json};

use super::{ApiKind, Namespace, api_error};
use crate::error::{Error, Result};

const PAGE_OBJECTS: u32 = 500;

impl Namespace {
    pub(crate) async fn find(&self, kind: ApiKind, name: &str) -> Result<Option<Value>> {
        let found = self.api(kind).get_opt(name).await;
        Ok(found.map_err(|error| failed(kind, name, &error))?.map(|it| json!(it)))
    }

    /// Lists all objects that match a label selector, with their `apiVersion` and `kind`.
    pub(crate) async fn select(&self, kind: ApiKind, labels: &str) -> Result<Vec<Value>> {
        let (api, selector) = (self.api(kind), ListParams::default().labels(labels));
        let listed = Box::pin(api.list(&selector)).await;
        let listed =
            listed.map_err(|it| api_error(&format!("failed to list {}s", kind.name), &it))?;
        let typed = listed.items.into_iter().map(|object| {
            let mut object = json!(object);
            object["apiVersion"] = json!(kind.resource().api_version);
            object["kind"] = json!(kind.name);
            object
        });
        Ok(typed.collect())
    }

    /// Lists the matching objects of all namespaces that refer to a KafkaCluster, which is given by
    /// name and namespace. Without that permission, searches this namespace and the cluster's.
    pub(crate) async fn members(
        &self,
        kind: ApiKind,
        (cluster, home): (&str, &str),
        matches: &dyn Fn(&Value) -> bool,
    ) -> Result<Vec<Value>> {
        let is_wanted = |object: &Value| {
            let (reference, own) =
                (&object["spec"]["clusterRef"], &object["metadata"]["namespace"]);
            reference["name"] == cluster
                && *reference.get("namespace").unwrap_or(own) == home
                && matches(object)
        };
        let all = Api::all_with(self.client.clone(), &kind.resource());
        if let Ok(found) = search(&all, kind, &is_wanted).await {
            return Ok(found);
        }
        let own = search(&self.api(kind), kind, &is_wanted).await;
        if self.name == home {
            return own;
        }
        match (own, search(&self.other(home).api(kind), kind, &is_wanted).await) {
            (Ok(own), Ok(others)) => Ok([own, others].concat()),
            (own, others) => own.or(others),
        }
    }

    pub(crate) async fn create(&self, kind: ApiKind, object: &Value) -> Result<Value> {
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        let object: DynamicObject = serde_json::from_value(object.clone())
            .map_err(|error| Error::Failed(format!("{} {name}: {error}", kind.name)))?;
        let created = self.api(kind).create(&PostParams::default(), &object).await;
        Ok(json!(created.map_err(|error| failed(kind, name, &error))?))
    }

    /// Sends the merge patch that `edit` derives from the current object, unless it is null or the
    /// object is gone. Starts over if the object changes meanwhile. Returns the resulting object.
    pub(crate) async fn edit(
        &self,
        kind: ApiKind,
        name: &str,
        edit: impl Fn(&Value) -> Value,
    ) -> Result<Option<Value>> {
        loop {
            let Some(current) = self.find(kind, name).await? else { return Ok(None) };
            let mut patch = edit(&current);
            if patch.is_null() {
                return Ok(Some(current));
            }
            patch["metadata"]["resourceVersion"] = current["metadata"]["resourceVersion"].clone();
            match self.api(kind).patch(name, &PatchParams::default(), &Patch::Merge(patch)).await {
                Ok(patched) => return Ok(Some(json!(patched))),
                Err(kube::Error::Api(status)) if status.code == 409 => {}
                Err(error) => return Err(failed(kind, name, &error)),
            }
        }
    }

    /// Deletes an object if it exists, and its dependents in the background.
    pub(crate) async fn delete(&self, kind: ApiKind, name: &str) -> Result<()> {
        match self.api(kind).delete(name, &DeleteParams::background()).await {
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(()),
            other => other.map(drop).map_err(|error| failed(kind, name, &error)),
        }
    }
}

/// Reads a list page by page, and keeps only the matches.
async fn search(
    api: &Api<DynamicObject>,
    kind: ApiKind,
    matches: &dyn Fn(&Value) -> bool,
) -> Result<Vec<Value>> {
    let (mut found, mut params) = (Vec::new(), ListParams::default().limit(PAGE_OBJECTS));
    loop {
        let page = Box::pin(api.list(&params)).await;
        let page = page.map_err(|it| api_error(&format!("failed to list {}s", kind.name), &it))?;
        found.extend(page.items.iter().map(|it| json!(it)).filter(matches));
        params.continue_token = page.metadata.continue_.filter(|it| !it.is_empty());
        if params.continue_token.is_none() {
            return Ok(found);
        }
    }
}

fn failed(kind: ApiKind, name: &str, error: &kube::Error) -> Error {
    api_error(&format!("{} {name}", kind.name), error)
}
