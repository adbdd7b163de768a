//! Permission matrices on a cluster: every node gives the same answer, and a zone admin sees only
//! their zone, also in the past. A store's admin imports only what they could assign.

use bailiwick_policy::command::Command;
use bailiwick_policy::object::{CredentialKind, Secret};
use bailiwick_rpc::token::Token;
use bailiwick_tests::harness::*;
use serde_json::{Value, json};

use crate::support::settings;

const ORG: &str = "acme";

fn run(cli: &Cli, code: i32, line: &str) -> Ran {
    cli.expect(code, &line.split(' ').collect::<Vec<_>>())
}

fn column_ids(matrix: &Value) -> Vec<&str> {
    let columns = matrix["columns"].as_array().expect("columns");
    columns.iter().map(|column| column["id"].as_str().expect("an ID")).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_zone_admin_sees_their_zone_now_and_in_the_past() {
    let progress = Progress::begin();
    progress.phase("establish: a user in each of two zones, and an admin of one");
    let cluster = Cluster::start(settings()).await;
    let caller = &cluster.node(1).caller;
    seed::retailer(caller, ORG, 3).await;
    let (_, before_admin) = caller.change(&seed::zones(ORG, &["north", "south"])).await;
    let operator = cluster.cli(ORG);
    for line in [
        "user create nia --name Nia --type admin --place zone:north",
        "user create kit --name Kit --place zone:north",
        "user create sam --name Sam --place zone:south",
        "permission-set create Desk --grant Campaign/Workflow=V",
    ] {
        run(&operator, 0, line);
    }
    let token = Token::generate();
    let (_, before_sets) = caller
        .change(&Command::CreateCredential {
            id: code("nia-1"),
            label: code("nia-1"),
            kind: CredentialKind::User { org: code(ORG), user: code("nia") },
            secret: Secret::TokenHash(token.hash()),
        })
        .await;
    run(&operator, 0, "user sets add kit Desk --place zone:north");
    run(&operator, 0, "user sets add sam Desk --place zone:south");
    cluster.equal().await;

    progress.phase("every node reports the same changes to the operator");
    let changes =
        format!("policy matrix users --compare-with {before_sets} --differences-only --json");
    for node in cluster.nodes() {
        let matrix = run(&operator.at(std::slice::from_ref(&node.client_addr)), 0, &changes).json();
        assert_eq!(column_ids(&matrix), ["kit", "sam"]);
        let cell = &matrix["rows"][0]["cells"]["sam"];
        assert_eq!((&cell["access"], &cell["earlier"]["access"]), (&json!(["held"]), &json!([])));
        assert_eq!(cell["sources"][0]["places"], json!(["zone:south"]));
    }

    progress.phase("the admin sees neither the other zone nor a time when they had other rights");
    let token_file = cluster.directory().join("nia.token");
    std::fs::write(&token_file, token.reveal()).expect("a token file");
    let program =
        Cli::bare(env!("CARGO_BIN_EXE_bailiwick-tests-console").as_ref(), cluster.directory());
    let (nodes, ca) = (cluster.addresses().join(","), cluster.ca());
    let admin = |code: i32, line: &str| {
        let (ca, token_file) = (ca.to_string_lossy(), token_file.to_string_lossy());
        let flags = ["--nodes", &nodes, "--ca", &ca, "--token-file", &token_file];
        program.expect(code, &flags.into_iter().chain(line.split(' ')).collect::<Vec<_>>())
    };
    assert_eq!(column_ids(&admin(0, &changes).json()), ["kit"]);
    let past = admin(0, &format!("policy matrix users --at at_exactly={before_sets} --json"));
    assert_eq!(column_ids(&past.json()), ["kit", "nia"]);
    assert!(past.stderr.contains("only what you are permitted to see"), "{past}");
    for (line, error) in [
        ("policy matrix users --place zone:south".to_owned(), "place `zone:south` not found"),
        (
            format!("policy matrix users --compare-with {before_admin}"),
            "your permissions have changed",
        ),
        ("policy matrix users --compare-with 9999".to_owned(), "cannot compare with revision 9999"),
    ] {
        let ran = admin(1, &line);
        assert!(ran.stderr.contains(error), "{ran}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_matrix_is_imported_by_a_stores_admin_and_as_a_proposal() {
    let progress = Progress::begin();
    progress.phase("establish: a user in each of two stores, and an admin of one");
    let cluster = Cluster::start(settings()).await;
    let caller = &cluster.node(1).caller;
    seed::retailer(caller, ORG, 3).await;
    let operator = cluster.cli(ORG);
    for line in [
        "store create quay --name Quay",
        "store create mill --name Mill",
        "permission-set create Desk --grant Campaign/Workflow=V",
        "permission-set create Staffing --grant Administration/Users=VCEDA",
        "user create nia --name Nia --type admin --place store:quay",
        "user sets add nia Desk Staffing --place store:quay",
        "user create kit --name Kit --place store:quay",
        "user create sam --name Sam --place store:mill",
    ] {
        run(&operator, 0, line);
    }
    let token = Token::generate();
    caller
        .change(&Command::CreateCredential {
            id: code("nia-1"),
            label: code("nia-1"),
            kind: CredentialKind::User { org: code(ORG), user: code("nia") },
            secret: Secret::TokenHash(token.hash()),
        })
        .await;
    cluster.equal().await;

    let path = |name: &str| cluster.directory().join(name).display().to_string();
    std::fs::write(path("nia.token"), token.reveal()).expect("a token file");
    let program =
        Cli::bare(env!("CARGO_BIN_EXE_bailiwick-tests-console").as_ref(), cluster.directory());
    let connection = format!(
        "--nodes {} --ca {} --token-file {}",
        cluster.addresses().join(","),
        cluster.ca().display(),
        path("nia.token")
    );
    let admin = |code: i32, line: &str| run(&program, code, &format!("{connection} {line}"));
    let desk = "export matrix users --rows =desk --columns =kit,=sam";
    let holders = || run(&operator, 0, &format!("{desk} --at linearizable")).stdout;

    progress.phase("the admin edits their export, and imports it twice");
    let file = path("users.csv");
    admin(0, &format!("{desk} {file}"));
    let export = std::fs::read_to_string(&file).expect("the export");
    std::fs::write(&file, export.replace(",desk,Desk,", ",desk,Desk,yes")).expect("written");
    for is_changed in [true, false] {
        assert_eq!(admin(0, &format!("import matrix {file} --json")).json()["changed"], is_changed);
    }
    let expected = "parent,id,name,Kit,Sam\n,desk,Desk,yes at store:quay,\n";
    assert_eq!(holders(), expected);

    progress.phase("a user of another store is unknown to the admin");
    std::fs::write(&file, "Permission,Sam\nDesk,yes\n").expect("written");
    let refused = admin(1, &format!("import matrix {file} --kind users"));
    assert!(refused.stderr.contains("user `Sam` not found"), "{refused}");

    progress.phase("a proposed import changes nothing yet");
    run(&operator, 0, &format!("import matrix {file} --kind users --propose"));
    assert_eq!(holders(), expected);
    let proposals = run(&operator, 0, "proposal list --at linearizable");
    assert!(proposals.stdout.contains("matrix edit"), "{proposals}");
}
