use barnabas_testkit::repository;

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
            report.record(side, "a<b", metric("p99", "ms"), *value).unwrap();
        }
    }
    report
}

/// The published reports that the overview needs.
fn published() -> Vec<Report> {
    let compared = ["production", "small-requests", "restart", "backlog", "replay", "transactions"];
    let load = |case: &str| {
        let path = repository().join(format!("{}/{case}.json", files::PUBLISHED));
        files::load(&path, case != "scalability").unwrap()
    };
    compared.into_iter().chain(["memory", "failover", "scalability"]).map(load).collect()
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
fn table_shows_median_and_range() {
    let text = markdown::section(&report(Metric::cost, &[10.0, 30.0], &[6.0]));
    let row = "| a<b: p99, ms | 2 / 1 | 20.0 (10.0–30.0) | 6.00 | 0.30 |";
    assert!(text.contains(row), "{text}");
}

#[test]
fn chart_is_proportional_and_escaped() {
    let svg = chart::of_case(&report(Metric::cost, &[20.0], &[5.0]));
    for part in [r#"width="370.0""#, r#"width="92.5""#, ">a&lt;b<", ">5.00 ms<"] {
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
        assert_eq!(markdown::section(&report).contains("| un"), caveat.is_some());
        assert_eq!(chart::of_case(&report).contains("a&lt;b"), caveat.is_none());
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
    assert!(!chart::of_case(&report).contains("a&lt;b"));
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
fn loads_only_full_reports() {
    let dir = tempfile::tempdir().unwrap();
    let loads = |report: Report, needs_baseline| {
        files::save(&report, dir.path()).unwrap();
        files::load(&dir.path().join("replay.json"), needs_baseline).is_ok()
    };
    let full = || report(Metric::cost, &[5.0], &[20.0]);
    assert!(loads(full(), true));
    assert!(!loads(Report { is_quick: true, ..full() }, true));
    assert!(!loads(Report { is_complete: false, ..full() }, true));
    assert!(!loads(Report { baseline: None, ..full() }, true));
    assert!(loads(Report { baseline: None, ..full() }, false));
}

#[test]
fn overview_includes_every_unfavourable_result() {
    let mut reports = published();
    reports.push(report(Metric::cost, &[5.0], &[20.0]));
    let [(_, comparison), ..] = overview::tables(&reports).unwrap();
    let line = comparison.lines().find(|it| it.starts_with("| a<b: p99 | 5.00 ms |"));
    assert!(line.is_some_and(|it| it.contains("| 20.0 ms | no lead")), "{comparison}");
}

#[test]
fn readme_rejects_unfair_comparison() {
    let mut reports = published();
    assert!(overview::chart(&reports).is_ok());
    reports[0].warm_ups.iter_mut().for_each(|warm_up| warm_up.is_stable = false);
    for rendered in [overview::chart(&reports), overview::summary(&reports, "", "")] {
        let error = rendered.unwrap_err().to_string();
        assert!(error.contains("unstable warm-up"), "{error}");
    }
}

#[test]
fn judges_synced_kafka_separately() {
    let mut report = report(Metric::cost, &[10.0], &[4.0]);
    report.record(Side::Synced, "a<b", Metric::cost("p99", "ms"), 40.0).unwrap();
    let text = markdown::section(&report);
    assert!(text.contains("| 10.0 | 40.0 | 4.00 | 0.40 | 0.10 |"), "{text}");
    assert!(chart::of_case(&report).contains(">40.0 ms<"));

    report.warm_ups.push(WarmUp {
        system: SYNCED_KAFKA.to_owned(),
        workload: "a<b".to_owned(),
        seconds: 30,
        is_stable: false,
        cpu_seconds_per_gb: Vec::new(),
        jit_percent: 0.0,
    });
    assert!(markdown::section(&report).contains("| unstable warm-up with fsync |"));
    for (side, rate) in [(Side::Baseline, 60.0), (Side::Synced, 20.0), (Side::Candidate, 60.0)] {
        report.record(side, "a<b", Metric::check("rate", "1/s"), rate).unwrap();
    }
    assert!(markdown::section(&report).contains("| unequal load with fsync |"));
    let svg = chart::of_case(&report);
    assert!(svg.contains(">10.0 ms<") && !svg.contains(">40.0 ms<"), "{svg}");
}

#[test]
fn overview_shows_cost_of_durability() {
    let mut reports = published();
    reports[0].rows.iter_mut().for_each(|row| row.synced.clone_from(&row.baseline));
    reports[0].environment.disk = Some(Disk { has_write_cache: true, flush_ms: 0.1 });
    let [.., (_, durability)] = overview::tables(&reports).unwrap();
    assert!(durability.contains(SYNCED_KAFKA) && durability.contains("0.10 ms"), "{durability}");
    let summary = overview::summary(&reports, "", "").unwrap();
    assert!(summary.contains("messages=1") && summary.contains("not really flush"), "{summary}");

    reports[0].rows.iter_mut().for_each(|row| row.synced = vec![7.0]);
    let summary = overview::summary(&reports, "", "").unwrap();
    assert!(summary.contains("sustains only 7.00 of"), "{summary}");
}

#[test]
fn doubts_fast_or_absent_flushes() {
    for (has_write_cache, flush_ms, expected) in
        [(true, 0.1, false), (false, 9.0, false), (true, 9.0, true)]
    {
        assert_eq!(Disk { has_write_cache, flush_ms }.seems_to_flush(), expected);
    }
}
