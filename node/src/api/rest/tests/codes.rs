//! Provokes the released codes of errors in files, which only this API returns: the CLI prints
//! their messages under a general code.

use super::Node;

#[tokio::test]
async fn import_errors_have_the_released_codes() {
    let node = Node::new().await;
    for (path, file, code) in [
        ("csv/zones", "<html><body>Sign in</body></html>", "not_csv"),
        ("csv/zones", "code,name,zone,currency\ns1,Hexham,north,GBP\n", "wrong_file_kind"),
        ("csv/zones", "PK\x03\x04truncated", "invalid_workbook"),
        ("csv/zones?sheet=Zones", "code,name\nwest,West\n", "invalid_sheet"),
        ("csv/zones", "code,code,name\nwest,west,West\n", "invalid_header"),
        ("csv/zones", "code,name\nwest,\"West\n", "invalid_quote"),
        ("openapi", r#"{"openapi": "3.1.0", "paths": 7}"#, "invalid_openapi"),
    ] {
        let answer = node.request(&format!("POST imports/{path}")).body(file).send().await;
        let problem = answer.problem(422, "import_faulty").json;
        assert_eq!(problem["errors"][0]["code"], code, "{problem}");
    }
}

#[tokio::test]
async fn a_row_that_exceeds_a_batch_is_refused_with_the_released_code() {
    let node = Node::new().await;

    // The row is just below the limit for a row of a file, which is higher than that for a batch.
    let external_ids = Vec::from_iter((0..10_300).map(|number| format!("{number:0100}")));
    let file = format!("code,name,external_ids\ns1,Hexham,{}\n", external_ids.join(";"));

    let answer = node.request("POST imports/csv/stores").body(file).send().await;
    answer.problem(422, "row_too_large");
}

#[tokio::test]
async fn an_incomplete_object_in_a_policy_file_is_refused_with_the_released_code() {
    let node = Node::new().await;
    let store_without_name = "stores: { s1: { suspended: true } }";
    let answer = node.request("POST policy/apply").body(store_without_name).send().await;
    answer.problem(422, "invalid_policy_file");
}
