use std::fs;
use std::path::Path;

use super::*;

fn report(metric: fn(&str, &str) -> Metric, baseline: &[f64], candidate: &[f64]) -> Report {
    let mut report = Report {
        case: "replay".to_owned(),
        is_complete: true,
        baseline: Some("Apache Kafka".to_owned()),
        candidate: "Barnabas".to_owned(),
        ..Report::default()
    };
    for (side, values) in [(Side::Baseline, baseline), (Side::Candidate, candidate)] {
        for value in values {
            let metric = metric("p99", "ms").with_goal(Goal::RatioAtMost(0.25)).charted();
            report.record(side, "a<b", metric, *value).unwrap();
        }
    }
    report
}

fn block(file: &str) -> String {
    let marker = format!("<!-- generated from bench/results{file}:");
    format!("{marker} begin -->\nold{file}\n{marker} end -->\n")
}

fn write_pages(root: &Path, page: &str) {
    fs::create_dir_all(root.join("docs/reference")).unwrap();
    fs::write(root.join(files::PAGE), page).unwrap();
    fs::write(root.join("README.md"), block("")).unwrap();
}

#[test]
fn baseline_keeps_up_unless_clearly_beaten() {
    let keeps_up = |report: Report| markdown::section(&report).contains("as good or better");
    assert!(!keeps_up(report(Metric::cost, &[4.0, 5.0], &[1.0, 3.0])));
    assert!(keeps_up(report(Metric::rate, &[4.0, 5.0], &[1.0, 3.0])));
    assert!(keeps_up(report(Metric::cost, &[4.0, 5.0], &[1.0, 1.0, 4.5])), "ranges overlap");
    assert!(keeps_up(report(Metric::cost, &[100.0], &[97.0])), "within the margin");
    assert!(keeps_up(report(Metric::cost, &[1.0], &[])), "only the baseline has a result");
    assert!(!keeps_up(report(Metric::cost, &[], &[1.0])));
    assert!(!keeps_up(report(Metric::check, &[1.0], &[1.0])));
}

#[test]
fn table_shows_median_range_and_goal() {
    let text = markdown::section(&report(Metric::cost, &[10.0, 30.0], &[6.0]));
    let row = "| a<b: p99, ms | 2 / 1 | 20.0 (10.0–30.0) | 6.00 | 0.30 | ≤ 0.25×: **missed** |";
    assert!(text.contains(row), "{text}");
}

#[test]
fn chart_is_proportional_and_escaped() {
    let svg = chart::svg(&[report(Metric::cost, &[20.0], &[5.0])]);
    for part in [r#"width="420.0""#, r#"width="105.0""#, ">a&lt;b<", ">5.00 ms<"] {
        assert!(svg.contains(part), "no {part} in {svg}");
    }
}

#[test]
fn marks_unfair_comparisons_and_omits_them_from_chart() {
    for (metric, baseline, caveat) in [
        (Metric::check("rate", "1/s"), 3.0, Some("unequal load")),
        (Metric::check("rate", "1/s"), 3.99, None),
        (Metric::check("rate", "1/s"), 5.0, Some("unequal load")),
        (Metric::context(REQUEST_SIZE, "bytes"), 5.0, Some("unequal request size")),
        (Metric::context(JIT, "%"), 6.0, Some("unstable warm-up")),
        (Metric::context(JIT, "%"), 1.0, None),
    ] {
        let mut report = report(|_, unit| Metric::cost(CPU, unit), &[9.0], &[1.0]);
        report.record(Side::Baseline, "a<b", metric, baseline).unwrap();
        report.rows[1].candidate.push(4.0);
        assert_eq!(report.caveat(&report.rows[0]), caveat);
        assert_eq!(markdown::summary(&report).contains("| un"), caveat.is_some());
        assert_eq!(chart::svg(&[report]).contains("a&lt;b"), caveat.is_none());
    }
}

#[test]
fn lists_rows_that_are_worse_in_every_round() {
    let is_listed = |mut report: Report, previous: &[f64]| {
        report.rows[0].previous = previous.to_vec();
        markdown::section(&report).contains("in every round")
    };
    assert!(is_listed(report(Metric::cost, &[], &[2.0, 5.0]), &[1.0, 4.0]));
    assert!(!is_listed(report(Metric::cost, &[], &[2.0, 5.0]), &[3.0, 4.0]));
    assert!(!is_listed(report(Metric::rate, &[], &[2.0, 5.0]), &[1.0, 4.0]));
    assert!(!is_listed(report(Metric::cost, &[], &[2.0]), &[1.0]), "one round may be noise");
}

#[test]
fn does_not_judge_context() {
    let text = markdown::section(&report(Metric::context, &[1.0], &[9.0]));
    assert!(!text.contains("unequal") && !text.contains("as good"), "{text}");
}

#[test]
fn discloses_failures_and_unfinished_warm_ups() {
    let mut report = report(Metric::cost, &[9.0], &[1.0]);
    report.failures.push("turn 2: no leader".to_owned());
    report.warm_ups.push(WarmUp {
        system: "Apache Kafka".to_owned(),
        workload: "load".to_owned(),
        seconds: 60,
        is_stable: false,
        cpu_seconds_per_gb: vec![400.0, 300.0, 200.0, 100.0],
        jit_percent: 12.0,
    });
    let text = markdown::section(&report);
    assert!(text.contains("| turn 2: no leader |"), "{text}");
    assert!(text.contains("| load | 60 | 300, 200, 100 | 12 % | **no** |"), "{text}");
    assert!(!chart::svg(&[report]).contains("replay"), "a heading without bars");
}

#[test]
fn omits_dates_and_kernel_build() {
    let (date, kernel) = ("2020-02-02".to_owned(), "Linux 6.1.0-custom".to_owned());
    let (java, baseline) = ("openjdk 11.0.6 2020-01-14 LTS".to_owned(), Some(String::new()));
    let environment = Environment { date, kernel, java, ..Environment::default() };
    let text = markdown::section(&Report { environment, baseline, ..Report::default() });
    assert!(text.contains(", openjdk 11.0.6.\n"), "{text}");
    assert!(text.contains("Linux 6.1.0,") && !text.contains("2020"), "{text}");
}

#[test]
fn groups_thousands() {
    let texts = [0.5, 99.96, 4_000.0, 100_000.0, 1_234_567.0].map(format_number);
    assert_eq!(texts, ["0.50", "100", "4,000", "100,000", "1,234,567"]);
}

#[test]
fn generates_only_blocks_with_full_reports() {
    let dir = tempfile::tempdir().unwrap();
    let root = dir.path();
    write_pages(root, &(block("/replay.json") + &block("/memory.json")));
    let full = report(Metric::cost, &[5.0], &[20.0]);
    files::save(&full, &root.join(files::PUBLISHED)).unwrap();

    let generated = files::documentation(root, &[("replay", true), ("memory", true)]).unwrap();
    let [(_, page), (_, details), (_, readme), _chart] = &generated[..] else {
        panic!("{generated:?}")
    };
    assert!(page.contains(&markdown::summary(&full)) && !page.contains("old/replay"), "{page}");
    assert!(page.contains("CASES=memory") && !page.contains("Goal"), "{page}");
    assert!(details.contains(&markdown::section(&full)), "{details}");
    assert!(readme.contains("as good or better in 1 of"), "{readme}");

    files::save(&Report { is_quick: true, ..full }, &root.join(files::PUBLISHED)).unwrap();
    assert!(files::documentation(root, &[("replay", true)]).is_err());
}

#[test]
fn publishes_case_without_baseline_outside_comparison() {
    let dir = tempfile::tempdir().unwrap();
    let (root, cases) = (dir.path(), [("replay", true), ("tiered", false)]);
    write_pages(root, &(block("/replay.json") + &block("/tiered.json")));
    let save = |report: &Report| files::save(report, &root.join(files::PUBLISHED)).unwrap();
    save(&report(Metric::cost, &[5.0], &[20.0]));
    let before = files::documentation(root, &cases).unwrap();

    let alone = || Report { baseline: None, ..report(Metric::cost, &[], &[3.0]) };
    save(&Report { case: "tiered".to_owned(), ..alone() });
    let after = files::documentation(root, &cases).unwrap();
    let table = "| Measurement | Barnabas |\n| --- | --- |\n| a<b: p99, ms | 3.00 |\n";
    assert!(after[0].1.contains(table), "{}", after[0].1);
    assert_eq!(after[2..], before[2..], "the README and the chart show only comparisons");

    let baseline = Some(files::MIRROR_MAKER.to_owned());
    save(&Report { case: "tiered".to_owned(), baseline, ..report(Metric::cost, &[1.0], &[3.0]) });
    let after = files::documentation(root, &[("replay", true), ("tiered", true)]).unwrap();
    assert!(after[0].1.contains(files::MIRROR_MAKER), "{}", after[0].1);
    assert_eq!(after[2..], before[2..], "MirrorMaker does not count as Apache Kafka");

    save(&alone());
    assert!(files::documentation(root, &cases).is_err(), "other cases need a baseline");
}
