//! Converts Strimzi node pools. No I/O.

use barnabas_crds::quantity::{Quantity, bytes};
use serde_json::{Value, json};

use super::names::shorten;
use super::object::{Mode, Object, dotted_path, put};
use super::{metadata, selectors};

/// Maximum length of a pool name, alone and combined with the cluster name.
const NAME_MAX: usize = 30;
const NAMES_MAX: usize = 51;
/// Each pool's node IDs start at a multiple of this value, so that the pool can grow.
const ID_STRIDE: i64 = 100;
/// Volume size if the input specifies none.
const DEFAULT_SIZE: &str = "10Gi";
/// Resource names that a node pool supports.
const RESOURCES: [&str; 5] =
    ["cpu", "memory", "ephemeral-storage", "hugepages-2Mi", "hugepages-1Gi"];
/// Pod template fields that have the same meaning as in Strimzi.
const POD: [&str; 4] =
    ["affinity", "tolerations", "topologySpreadConstraints", "priorityClassName"];
/// Label and annotation prefixes reserved for the operator.
const RESERVED: [&str; 3] =
    ["app.kubernetes.io/", "kafka.barnabas.dev/", "statefulset.kubernetes.io/"];

/// Builds the node pools of `cluster`, or explains why they cannot be converted.
pub(super) fn node_pools(
    kafka: &mut Object,
    pools: &mut [Object],
    cluster: &str,
) -> Result<Vec<Value>, String> {
    // Pools inherit the Kafka's resources and pod template by default.
    let common = json!({
        "resources": resources(kafka, "/spec/kafka/resources"),
        "template": template(kafka, "/spec/kafka/template/pod"),
    });
    let mut converted: Vec<Value> = Vec::new();
    for pool in &mut *pools {
        let name = pool.name.clone();
        converted.extend(node_pool(pool, "/spec", &name, &common)?);
    }
    // Older clusters have no pools and use ZooKeeper instead of controllers.
    if pools.is_empty() {
        converted.extend(node_pool(kafka, "/spec/kafka", "brokers", &common)?);
    }
    if !converted.iter().any(|pool| has_role(pool, "controller")) {
        converted.extend(node_pool(kafka, "/spec/zookeeper", "controllers", &Value::Null)?);
    }
    if !converted.iter().any(|pool| has_role(pool, "broker")) {
        return Err("has no brokers: its KafkaNodePools have to be in the input".to_owned());
    }
    let (mut first, mut controllers) = (0, 0);
    for pool in &mut converted {
        let replicas = pool["replicas"].as_i64().unwrap_or(1);
        if has_role(pool, "controller") {
            controllers += replicas;
        }
        pool["firstNodeId"] = json!(first);
        first = (first + replicas - 1) / ID_STRIDE * ID_STRIDE + ID_STRIDE;
        let name = pool["name"].as_str().unwrap_or_default().to_owned();
        let shortened = shorten(&name, NAMES_MAX.saturating_sub(cluster.len()).min(NAME_MAX));
        if shortened != name {
            kafka.note_resource(&format!(
                "KafkaNodePool {name} becomes {shortened} to fit the limits on names"
            ));
            pool["name"] = json!(shortened);
        }
    }
    if controllers == 0 {
        return Err("has no controllers: its KafkaNodePools have to be in the input".to_owned());
    }
    if ![1, 3, 5].contains(&controllers) {
        kafka.note_for_copy(
            "",
            &Value::Null,
            &format!(
                "not all of its {controllers} controllers will vote: the operator keeps 1, 3 or 5 \
             voters"
            ),
        );
    }
    Ok(converted)
}

fn has_role(pool: &Value, role: &str) -> bool {
    pool["roles"].as_array().is_some_and(|roles| roles.iter().any(|it| it == role))
}

/// Converts the pool at path `at`. Returns `None` if it has no nodes.
fn node_pool(
    object: &mut Object,
    at: &str,
    name: &str,
    common: &Value,
) -> Result<Option<Value>, String> {
    let path = format!("{at}/replicas");
    if object.has(&path) && !object.peek(&path).is_number() {
        let (field, kind, name) = (dotted_path(&path), &object.kind, &object.name);
        return Err(format!("{field} of {kind} {name} must be an integer, without quotes"));
    }
    let replicas = object.take_clamped_int(&path, 0, 1000).as_i64();
    let Some(replicas) = replicas else { return Ok(None) };
    if replicas == 0 {
        object.note_for_copy("", &Value::Null, "left out: it has no nodes");
        return Ok(None);
    }
    let roles = match object.take(&format!("{at}/roles")) {
        Value::Null if name == "controllers" => json!(["controller"]),
        Value::Null => json!(["broker"]),
        roles => roles,
    };
    let storage = storage(object, &format!("{at}/storage"))?;
    let mut pool = json!({"name": name, "roles": roles, "replicas": replicas, "storage": storage});
    let parts = [
        ("resources", resources(object, &format!("{at}/resources"))),
        ("template", template(object, &format!("{at}/template/pod"))),
    ];
    for (part, custom) in parts {
        put(&mut pool, part, if custom.is_null() { common[part].clone() } else { custom });
    }
    Ok(Some(pool))
}

/// Merges all volumes of a Strimzi node into a single volume.
fn storage(object: &mut Object, at: &str) -> Result<Value, String> {
    let volumes = 0..object.count(&format!("{at}/volumes"));
    let mut paths: Vec<String> = volumes.map(|index| format!("{at}/volumes/{index}")).collect();
    if paths.is_empty() {
        paths.push(at.to_owned());
    }
    object.take_if(&format!("{at}/type"), "jbod");
    let (mut sizes, mut classes, mut is_retained) = (Vec::new(), Vec::new(), false);
    for path in &paths {
        for name in ["id", "kraftMetadata"] {
            object.take(&format!("{path}/{name}"));
        }
        let is_ephemeral = object.take_if(&format!("{path}/type"), "ephemeral");
        if is_ephemeral {
            object.note_resource(
                "ephemeral storage becomes persistent volumes, which are deleted with the \
                 KafkaCluster",
            );
        } else {
            classes.push(object.take(&format!("{path}/class")));
            is_retained |= object.take(&format!("{path}/deleteClaim")) != true;
        }
        object.take_if(&format!("{path}/type"), "persistent-claim");
        let size = if is_ephemeral { "sizeLimit" } else { "size" };
        sizes.extend(object.take_string(&format!("{path}/{size}")));
    }
    classes.dedup();
    if classes.len() > 1 {
        object
            .note_resource("volumes of several classes are merged into one: check `storage.class`");
    }
    let size = total(&sizes)?;
    if paths.len() > 1 {
        object.note_resource(&format!("the volumes of each node are merged into one of {size}"));
    } else if sizes.is_empty() {
        object.note_resource(&format!("specifies no volume size: using {size}"));
    }
    let mut storage = json!({"size": size});
    put(&mut storage, "class", classes.into_iter().find(Value::is_string).unwrap_or_default());
    if !is_retained {
        storage["deleteClaim"] = json!(true);
    }
    Ok(storage)
}

/// The sum of sizes such as 100Gi.
fn total(sizes: &[String]) -> Result<String, String> {
    let mut sum = 0_u64;
    for size in sizes {
        let added = bytes(&Quantity(size.clone())).and_then(|it| sum.checked_add(it));
        sum = added
            .ok_or_else(|| format!("has the invalid volume size {size}: write it like 20Gi"))?;
    }
    let mut units = [(1 << 30, "Gi"), (1 << 20, "Mi")].into_iter();
    let (unit, name) = units.find(|(unit, _)| sum.is_multiple_of(*unit)).unwrap_or((1, ""));
    Ok(match sizes {
        [] => DEFAULT_SIZE.to_owned(),
        [only] => only.clone(),
        _ => format!("{}{name}", sum / unit),
    })
}

pub(super) fn resources(object: &mut Object, at: &str) -> Value {
    let mut resources = Value::Null;
    for part in ["requests", "limits"] {
        let mut quantities = Value::Null;
        for name in RESOURCES {
            put(&mut quantities, name, object.take(&format!("{at}/{part}/{name}")));
        }
        put(&mut resources, part, quantities);
    }
    resources
}

/// Converts pod labels, annotations and scheduling settings.
pub(super) fn template(object: &mut Object, at: &str) -> Value {
    let mut template = Value::Null;
    let cluster = if object.kind == "Kafka" { object.name.clone() } else { object.cluster.clone() };
    for name in POD {
        let path = format!("{at}/{name}");
        let mut value = object.take(&path);
        if object.mode == Mode::InPlace {
            value = selectors::for_adopted_pods(&value);
        }
        if object.mode != Mode::InPlace && value.to_string().contains("strimzi.io/") {
            let text = "left out: refers to labels that only Strimzi pods have. Barnabas spreads \
                        pods over zones and nodes by default";
            object.note(&path, &Value::Null, text);
        } else {
            for text in selectors::translate(&mut value, &cluster) {
                object.note_for_copy(&path, &Value::Null, &text);
            }
            put(&mut template, name, value);
        }
    }
    let grace = "terminationGracePeriodSeconds";
    put(&mut template, grace, object.take_clamped_int(&format!("{at}/{grace}"), 10, 3600));
    let metadata = metadata::take(object, &format!("{at}/metadata"), &RESERVED);
    put(&mut template, "metadata", metadata);
    template
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::strimzi::object::Notes;

    #[test]
    fn merged_volume_is_retained_if_any_source_was() {
        let disk = |class: &str, delete: Option<bool>| {
            let kind = "persistent-claim";
            json!({"type": kind, "size": "1Gi", "class": class, "deleteClaim": delete})
        };
        let (fast, retained) = (disk("fast", Some(true)), disk("fast", Some(false)));
        let cases = [
            ([fast.clone(), fast.clone()], true, false),
            ([fast.clone(), retained], false, false),
            ([fast.clone(), disk("slow", None)], false, true),
            ([json!({"type": "ephemeral"}), fast], true, false),
        ];
        for (volumes, is_deleted, has_classes) in cases {
            let mut pool = Object::read(json!({"spec": {"type": "jbod", "volumes": volumes}}));
            let converted = storage(&mut pool, "/spec").unwrap();
            assert_eq!(converted["deleteClaim"] == true, is_deleted, "{volumes:?}");
            assert_eq!(converted["class"], "fast");
            let mut notes = Notes::default();
            pool.finish(&mut notes);
            let notes = notes.lines().join("\n");
            assert_eq!(notes.contains("several classes"), has_classes, "{notes}");
        }
    }

    #[test]
    fn sums_volume_sizes() {
        let sum = |sizes: &[&str]| {
            total(&sizes.iter().map(|size| (*size).to_owned()).collect::<Vec<_>>()).ok()
        };
        assert_eq!(sum(&["100G"]).as_deref(), Some("100G"));
        assert_eq!(sum(&["100Gi", "0.5Ti"]).as_deref(), Some("612Gi"));
        assert_eq!(sum(&["1Gi", "512Mi"]).as_deref(), Some("1536Mi"));
        assert_eq!(sum(&["1k", "24"]).as_deref(), Some("1024"));
        assert_eq!((sum(&[]), sum(&["1Gi", "much"])), (Some(DEFAULT_SIZE.to_owned()), None));
    }

    #[test]
    fn adds_quantities_and_rejects_invalid_ones() {
        let twice = |size: &str| total(&[size.to_owned(), size.to_owned()]);
        assert_eq!(twice("500e9").unwrap(), "1000000000000");
        assert_eq!(twice("1073741824000m").unwrap(), "2Gi");
        assert!(twice("10GB").is_err() && total(&["10gi".to_owned()]).is_err());
    }
}
