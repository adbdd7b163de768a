//! The `endpoint` commands.

use bailiwick_admin::results::item::{ItemRecord, ItemView, Related};
use bailiwick_policy::access::Class;
use bailiwick_policy::command::{Command, PutMode};
use bailiwick_policy::ids::{ObjectId, ResourceId};
use bailiwick_policy::report::list::List;

use crate::args::{EndpointVerb, ResourceVerb};
use crate::context::{Context, read};
use crate::exit::CliError;
use crate::input::build;
use crate::write::action::Action;

fn resource_action<'a>(context: &'a Context<'_>, verb: &'a ResourceVerb) -> Action<'a> {
    match verb {
        ResourceVerb::Create { name, description } => Action::command(async {
            build::create_resource(context.org().await?, name, description)
        }),
        ResourceVerb::Remove { name } => Action::command(async {
            let target = ObjectId::Resource(context.org().await?, build::value("resource", name)?);
            Ok(Command::Remove { target, force: false })
        }),
        ResourceVerb::List(listing) => Action::query(read::list(context, List::Resources, listing)),
        ResourceVerb::Show { name } => Action::query(show_resource(context, name)),
    }
}

pub(crate) fn action<'a>(context: &'a Context<'_>, verb: &'a EndpointVerb) -> Action<'a> {
    match verb {
        EndpointVerb::Create { method, path, fields } => Action::command(async {
            build::put_endpoint(context.org().await?, PutMode::Create, method, path, fields)
        }),
        EndpointVerb::Edit { method, path, fields } => Action::command(async {
            build::put_endpoint(context.org().await?, PutMode::Edit, method, path, fields)
        }),
        EndpointVerb::Remove { method, path, force } => Action::command(async {
            Ok(Command::Remove { target: endpoint_id(context, method, path).await?, force: *force })
        }),
        EndpointVerb::Resource(verb) => resource_action(context, verb),
        EndpointVerb::List { listing, resource, class } => Action::query(async {
            let resource = build::optional("--resource", resource.as_deref())?;
            read::list(context, List::Endpoints { resource, class: *class }, listing).await
        }),
        EndpointVerb::Show { method, path } => Action::query(async {
            read::show(context, endpoint_id(context, method, path).await?).await
        }),
    }
}

/// Reads a resource with its endpoints (AG-8).
async fn show_resource(context: &Context<'_>, name: &str) -> Result<ItemView, CliError> {
    let org = context.org().await?;
    let id: ResourceId = build::value("resource", name)?;
    let view = read::show(context, ObjectId::Resource(org.clone(), id.clone())).await?;
    let mut endpoints = Vec::new();
    for class in Class::ALL {
        let list = List::Endpoints { resource: Some(id.clone()), class: Some(class) };
        let listed = context.list(Some(org.clone()), list, "", None).await?;
        endpoints.extend(listed.items.iter().map(ItemRecord::from));
    }
    Ok(ItemView { related: Some(Related::Endpoints { endpoints }), ..view })
}

async fn endpoint_id(
    context: &Context<'_>,
    method: &str,
    path: &str,
) -> Result<ObjectId, CliError> {
    Ok(ObjectId::Endpoint(context.org().await?, build::endpoint_id(method, path)?))
}
