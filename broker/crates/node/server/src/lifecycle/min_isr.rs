//! This node's part in applying its file's [`min.insync.replicas`](barnabas_metadata::min_isr).

use barnabas_metadata::min_isr::{MIN_ISR, RAISE_MIN_ISR};
use barnabas_metadata::reserved::FILE_MIN_ISR_FEATURE;
use barnabas_metadata::{Image, LiveConfig};

use crate::node::Node;

/// The name, lowest level and highest level of the feature that announces the file's value.
pub(super) fn feature(node: &Node) -> Option<(&'static str, i16, i16)> {
    file_value(&node.cluster.static_config).map(|value| (FILE_MIN_ISR_FEATURE, 0, value))
}

/// Warns if the file's value is not in effect.
pub(super) fn report(node: &Node) {
    if let Some(warning) = warning(&node.cluster.static_config, &node.cluster.image.load()) {
        tracing::warn!("{warning}");
    }
}

fn file_value(file: &LiveConfig) -> Option<i16> {
    let is_enabled = file.text(RAISE_MIN_ISR).eq_ignore_ascii_case("true");
    is_enabled.then(|| file.int(MIN_ISR).try_into().unwrap_or(i16::MAX))
}

fn warning(file: &LiveConfig, image: &Image) -> Option<String> {
    let value = file_value(file).filter(|_| file.file().contains_key(MIN_ISR))?;
    let stored = image.default_min_isr().filter(|stored| *stored != i32::from(value))?;
    let remedy = if i32::from(value) > stored && value > image.handled_min_isr() {
        "it is raised as soon as every partition has enough replicas in sync".to_owned()
    } else {
        format!("to change it, run `barnabas config alter broker default --set {MIN_ISR}={value}`")
    };
    Some(format!("the file has {MIN_ISR}={value}, but the cluster-wide {stored} applies: {remedy}"))
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::image::Provenance;
    use barnabas_metadata::level_record;
    use barnabas_metadata::record::ConfigRecord;

    use super::*;

    #[test]
    fn names_command_unless_raise_is_waiting() {
        let value = Some("2".to_owned());
        let stored =
            ConfigRecord { resource_type: 4, name: MIN_ISR.into(), value, ..Default::default() };
        let records = [stored.into(), level_record(FILE_MIN_ISR_FEATURE, 3)];
        let image = Image::from_records(&records, Provenance::default()).unwrap();
        let warned = |file: &[(&str, &str)]| warning(&LiveConfig::from_iter(file), &image);
        for value in ["1", "3"] {
            let command = format!("config alter broker default --set {MIN_ISR}={value}`");
            assert!(warned(&[(MIN_ISR, value)]).unwrap().ends_with(&command));
        }
        assert!(warned(&[(MIN_ISR, "4")]).unwrap().ends_with("enough replicas in sync"));
        for file in [&[][..], &[(MIN_ISR, "2")], &[(MIN_ISR, "4"), (RAISE_MIN_ISR, "false")]] {
            assert_eq!(warned(file), None);
        }
    }
}
