// Prints what a user may do with customer profiles, in general and at each given store.
//
// Usage: check HOST:PORT[,HOST:PORT...] CA_FILE KEY_FILE USER [STORE...]

use std::error::Error;
use std::io::Write;
use std::process::ExitCode;

use bailiwick_client::authz::{
    Authorizer, Consistency, Decision, ModuleAction, Obligation, Place, Request, Subject, Verdict,
};

const PROFILES: &str = "Member Care/Customer Profile";

#[tokio::main]
async fn main() -> ExitCode {
    let args: Vec<String> = std::env::args().skip(1).collect();
    if let Err(error) = run(&args, &mut std::io::stdout()).await {
        eprintln!("error: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

pub async fn run(args: &[String], out: &mut impl Write) -> Result<(), Box<dyn Error>> {
    let [nodes, ca_file, key_file, user, stores @ ..] = args else {
        return Err("expected HOST:PORT[,HOST:PORT...] CA_FILE KEY_FILE USER [STORE...]".into());
    };
    let key = std::fs::read_to_string(key_file).map_err(|error| format!("{key_file}: {error}"))?;
    let authorizer =
        Authorizer::builder().nodes(nodes.split(',')).ca_file(ca_file).token(key).build()?;

    let request = Request::module(Subject::user(user), ModuleAction::View, PROFILES);
    let decision = authorizer.check(&request, Consistency::Local).await?;
    writeln!(out, "view: {}", describe(&decision))?;

    let edit = Request::module(Subject::user(user), ModuleAction::Edit, PROFILES);
    let requests: Vec<Request> =
        stores.iter().map(|store| edit.clone().at(Place::Store(store.clone()))).collect();
    let decisions = authorizer.check_batch(&requests, Consistency::Linearizable).await?;
    for (store, decision) in stores.iter().zip(&decisions) {
        writeln!(out, "edit at {store}: {}", describe(decision))?;
    }
    Ok(())
}

fn describe(decision: &Decision) -> String {
    match decision.verdict() {
        Verdict::Permit => "permitted".to_owned(),
        Verdict::Conditional(obligations) => match restrictions(obligations) {
            Some(restrictions) => format!("permitted, {}", restrictions.join(", ")),
            None => "refused: cannot enforce an obligation".to_owned(),
        },
        Verdict::Deny => format!("denied: {}", decision.reason()),
        _ => format!("refused, try again later: {}", decision.reason()),
    }
}

/// A real service would add these restrictions to its database query.
fn restrictions(obligations: &[Obligation]) -> Option<Vec<String>> {
    let restriction = |obligation: &Obligation| match obligation {
        Obligation::Mask => Some("masked".to_owned()),
        Obligation::Places(places) => {
            let places: Vec<String> = places.iter().map(Place::to_string).collect();
            Some(format!("only at [{}]", places.join(", ")))
        }
        // Never skip an obligation: refuse the action instead.
        _ => None,
    };
    obligations.iter().map(restriction).collect()
}
