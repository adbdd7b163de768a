use super::*;

/// Lines with and without identities. The last one is cut.
const LOG: &str = r#"{"at_ms":1000,"org":"acme","subject":"till:a/1","action":"GET","resource":"/c/{id}","decision":"permit","would_deny":null}
{"at_ms":2000,"org":"acme","subject":"application:erp","action":"GET","resource":"/c/7","endpoint":"/c/{id}","decision":"permit","event":"decision"}
{"at_ms":3000,"org":"acme","subject":"store:a","action":"POST","resource":"/otp","decision":"permit","would_deny":"needs_write"}
{"at_ms":4000,"org":"acme","subject":"store:a","action":"DELETE","resource":"/c/{id}","decision":"deny"}
{"at_ms":4000,"org":"acme","subject":"store:a","action":"GET","resource":"*","decision":"deny"}
{"at_ms":5000,"org":"rival","subject":"store:a","action":"PUT","resource":"/c/{id}","decision":"permit"}
{"at_ms":6000,"org":"acme","subject":"user:*","action":"PUT","resource":"/c/{id}","decision":"permit"}
{"at_ms":6000,"org":"acme","subject":"application:erp","action":"use","resource":"scope:a.b","decision":"permit"}
{"at_ms":7000,"org":"acme","action":"PUT","resource":"/c/7","reason":"expired","event":"authentication_failure"}
{"at_ms":8000,"change_id":"01","outcome":"committed","event":"change"}
{"at_ms":9000,"org":"acme","subject":"store:a","action":"PATCH","reso"#;

fn filter() -> LogFilter {
    LogFilter { org: "acme".parse().unwrap(), since: None, includes_denied: false }
}

fn read(filter: LogFilter, files: &[&[u8]]) -> Result<CallLog, String> {
    let mut reader = LogReader::new(filter);
    for file in files {
        reader.add(file, &Layout::default()).map_err(|error| error.to_string())?;
    }
    reader.finish()
}

fn calls(log: &CallLog) -> Vec<String> {
    log.calls.iter().map(|(method, path, count)| format!("{method} {path} {count}")).collect()
}

#[test]
fn a_decision_log_yields_the_permitted_calls_of_stores_and_applications() {
    let log = read(filter(), &[LOG.as_bytes()]).unwrap();

    assert_eq!(calls(&log), ["GET /c/{id} 2", "POST /otp 1"]);
    let expected = DecisionLogSummary {
        first: Some(Tick(1_000).into()),
        last: Some(Tick(3_000).into()),
        denied: 2,
        other_orgs: 1,
        other_records: 4,
        unreadable: 1,
        ..DecisionLogSummary::default()
    };
    assert_eq!(log.decisions, Some(expected));
}

#[test]
fn denied_calls_count_only_on_request_and_earlier_ones_never() {
    let filter = LogFilter { since: Some(Tick(2_000)), includes_denied: true, ..filter() };
    let log = read(filter, &[LOG.as_bytes()]).unwrap();

    assert_eq!(calls(&log), ["DELETE /c/{id} 1", "GET /c/{id} 1", "POST /otp 1"]);
    assert_eq!(log.decisions.map(|it| (it.earlier, it.unmatched)), Some((1, 1)));
}

#[test]
fn a_log_gives_the_same_calls_however_it_was_saved_or_cut() {
    let wide = format!("\u{feff}{LOG}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let files = [
        format!("\u{feff}{LOG}").into_bytes(),
        LOG.replace('\n', "\r\n").into_bytes(),
        format!("permit\"}}\n{LOG}").into_bytes(),
        [LOG.as_bytes(), b"\xc3"].concat(),
        wide,
    ];

    for file in files {
        assert_eq!(calls(&read(filter(), &[&file]).unwrap()), ["GET /c/{id} 2", "POST /otp 1"]);
    }
}

#[test]
fn logs_and_tables_are_combined() {
    let table = b"method,path,count\npost,/otp?a=1,5\n";
    let log = read(filter(), &[LOG.as_bytes(), b"", table, LOG.as_bytes()]).unwrap();
    assert_eq!(calls(&log), ["GET /c/{id} 4", "POST /otp 7"]);

    let error = read(LogFilter { since: Some(Tick(1)), ..filter() }, &[table]).unwrap_err();
    assert!(error.contains("a table without times"), "{error}");
}

#[test]
fn a_log_without_a_usable_call_is_refused_with_what_was_skipped() {
    let other = LogFilter { org: "third".parse().unwrap(), ..filter() };
    let error = read(other, &[LOG.as_bytes()]).unwrap_err();
    assert!(error.contains("`third`: skipped 9 lines of other organisations"), "{error}");

    let indented = read(filter(), &[b"{\n  \"at_ms\": 1\n}\n"]).unwrap_err();
    assert!(indented.contains("3 unreadable lines"), "{indented}");
    assert!(read(filter(), &[b""]).unwrap_err().ends_with("it is empty"));
}
