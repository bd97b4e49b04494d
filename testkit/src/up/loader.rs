//! Recognizes kind and minikube by their nodes, and loads images into them.

use std::process::Command;

use crate::deployment::{BROKER_IMAGE, OPERATOR_IMAGE};
use crate::error::{Context, Result};
use crate::image::Image;
use crate::kubernetes::Kubernetes;
use crate::{ensure, process};
use serde_json::Value;

/// Loads images into every node of a cluster.
pub(super) struct Loader {
    platform: Platform,
    nodes: Vec<String>,
}

enum Platform {
    Kind { engine: &'static str, cluster: String },
    Minikube { profile: String },
}

impl Loader {
    /// Checks that the cluster can get and run the images. Returns `None` for a cluster other than
    /// kind or minikube whose nodes already have them.
    pub(super) fn for_cluster(kubernetes: &Kubernetes) -> Result<Option<Self>> {
        let listed = kubernetes.kubectl(&["get", "nodes", "-o", "json", "--request-timeout=20s"]);
        let listed: Value = serde_json::from_str(&listed.context("cannot list the nodes")?)?;
        let nodes = items(&listed["items"]);
        ensure!(!nodes.is_empty(), "the cluster has no nodes");
        let Some(platform) = nodes.iter().find_map(Platform::from_node) else {
            ensure!(
                nodes.iter().all(has_images),
                "the cluster is neither kind nor minikube, and its nodes do not have the images: \
                 import {BROKER_IMAGE} and {OPERATOR_IMAGE} into them, or push both to a registry \
                 that they reach and install the chart with their names"
            );
            return Ok(None);
        };
        let mut names = Vec::new();
        for node in nodes {
            let name = node["metadata"]["name"].as_str().context("a node has no name")?;
            let architecture = &node["status"]["nodeInfo"]["architecture"];
            ensure!(
                architecture == "amd64",
                "node {name} has the architecture {architecture}, but `make up` builds for amd64: \
                 use `make kind` or `make minikube`"
            );
            names.push(name.to_owned());
        }
        match platform {
            Platform::Kind { engine, .. } => {
                process::require(&[("kind", "kind"), (engine, engine)])
            }
            Platform::Minikube { .. } => process::require(&[("minikube", "minikube")]),
        }?;
        Ok(Some(Self { platform, nodes: names }))
    }

    /// Loads an image and checks each node, because minikube exits with 0 even if a node fails.
    pub(super) fn load(&self, image: &Image) -> Result<()> {
        let archive = tempfile::Builder::new().prefix("barnabas-").suffix(".tar").tempfile()?;
        image.write(archive.path())?;
        process::output(self.load_command().arg(archive.path())).context(&image.name)?;
        for node in &self.nodes {
            let listed = process::output(&mut self.list_command(node))?;
            // minikube may prefix the names with `docker.io/`.
            ensure!(
                listed.split(['"', '\r', '\n']).any(|name| name.ends_with(&image.name)),
                "node {node} does not have {} after loading: check its free disk space",
                image.name
            );
        }
        Ok(())
    }

    fn load_command(&self) -> Command {
        match &self.platform {
            Platform::Kind { engine, cluster } => {
                let mut kind = command("kind", &["load", "image-archive", "--name", cluster]);
                kind.env("KIND_EXPERIMENTAL_PROVIDER", engine);
                kind
            }
            Platform::Minikube { profile } => minikube(profile, &["image", "load"]),
        }
    }

    fn list_command(&self, node: &str) -> Command {
        match &self.platform {
            Platform::Kind { engine, .. } => command(
                engine,
                &["exec", node, "ctr", "--namespace=k8s.io", "images", "list", "-q"],
            ),
            // `image ls` merges all nodes, but unlike `ssh` it works with every driver.
            Platform::Minikube { profile } if self.nodes.len() == 1 => {
                minikube(profile, &["image", "ls"])
            }
            Platform::Minikube { profile } => {
                minikube(profile, &["ssh", "--node", node, "sudo crictl images -o json"])
            }
        }
    }
}

impl Platform {
    fn from_node(node: &Value) -> Option<Self> {
        if let Some(profile) = node["metadata"]["labels"]["minikube.k8s.io/name"].as_str() {
            return Some(Self::Minikube { profile: profile.to_owned() });
        }
        // kind://ENGINE/CLUSTER/NODE
        let mut id = node["spec"]["providerID"].as_str()?.strip_prefix("kind://")?.split('/');
        let provider = id.next()?;
        // The engine is executed, so only known names are accepted.
        let engine = ["docker", "podman", "nerdctl"].into_iter().find(|name| *name == provider)?;
        Some(Self::Kind { engine, cluster: id.next()?.to_owned() })
    }
}

fn has_images(node: &Value) -> bool {
    let names = || items(&node["status"]["images"]).iter().flat_map(|image| items(&image["names"]));
    [BROKER_IMAGE, OPERATOR_IMAGE].into_iter().all(|image| names().any(|name| name == image))
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn minikube(profile: &str, arguments: &[&str]) -> Command {
    command("minikube", &[&["--profile", profile], arguments].concat())
}

fn command(program: &str, arguments: &[&str]) -> Command {
    let mut command = Command::new(program);
    command.args(arguments);
    command
}
