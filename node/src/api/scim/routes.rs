//! The handlers of the SCIM endpoints.

use axum::body::Body;
use axum::http::header::LOCATION;
use axum::http::{Method, StatusCode};
use axum::response::{IntoResponse, Response};
use bailiwick_policy::directory::DirectoryUser;
use bailiwick_policy::name::abbreviate;
use percent_encoding::percent_decode_str;

use super::body::{self, GROUP_BODY_BYTES_MAX, Object, USER_BODY_BYTES_MAX};
use super::filter::Scope;
use super::query::{self, Projection, Search};
use super::{Call, ROOT, ScimError, discovery, group, list_response, patch, respond, user};
use crate::service::{Condition, DirectoryView};

/// Number of members after which a page of SCIM groups omits the members of further groups.
///
/// The page cannot end early, because Okta continues at `startIndex` plus `count`.
// limits.md: requests
const PAGE_MEMBERS_MAX: usize = 50_000;

type Reply = Result<Response, ScimError>;

pub async fn dispatch(call: &Call, body: Body) -> Reply {
    let path = call.head.uri.path();
    let not_found = || {
        let detail =
            format!("no endpoint matches `{}`: see {ROOT}/ResourceTypes", abbreviate(path));
        ScimError::new(StatusCode::NOT_FOUND, detail)
    };
    let rest = path.strip_prefix(ROOT).filter(|rest| rest.is_empty() || rest.starts_with('/'));
    let rest = rest.ok_or_else(not_found)?.trim_matches('/');
    let (endpoint, id) = rest.split_once('/').unwrap_or((rest, ""));
    let (endpoint, id) =
        (endpoint.to_ascii_lowercase(), percent_decode_str(id).decode_utf8_lossy());
    let method = if call.head.method == Method::HEAD { "GET" } else { call.head.method.as_str() };
    let parameters = query::parameters(&call.head.uri)?;
    match (endpoint.as_str(), &*id, method) {
        ("", "", "GET") => list(call, Search::parse(&parameters, Scope::All)?).await,
        ("users", "", "GET") => list(call, Search::parse(&parameters, Scope::Users)?).await,
        ("groups", "", "GET") => list(call, Search::parse(&parameters, Scope::Groups)?).await,
        (".search", "", "POST") => search(call, body, Scope::All).await,
        ("users", ".search", "POST") => search(call, body, Scope::Users).await,
        ("groups", ".search", "POST") => search(call, body, Scope::Groups).await,
        (".search", "", _) | ("users" | "groups", ".search", _) => {
            Err(ScimError::method_not_allowed("POST"))
        }
        ("users", "", "POST") => create_user(call, body, Projection::parse(&parameters)?).await,
        ("groups", "", "POST") => create_group(call, body, Projection::parse(&parameters)?).await,
        ("users" | "groups", "", _) => Err(ScimError::method_not_allowed("GET, POST")),
        ("users", id, _) => one_user(call, method, id, body, Projection::parse(&parameters)?).await,
        ("groups", id, _) => {
            one_group(call, method, id, body, Projection::parse(&parameters)?).await
        }
        ("bulk" | "me", ..) => {
            let detail = "`/Bulk` and `/Me` are not supported: use `/Users` and `/Groups`";
            Err(ScimError::new(StatusCode::NOT_IMPLEMENTED, detail))
        }
        ("", "", _) => Err(ScimError::method_not_allowed("GET")),
        (endpoint, id, method) => match discovery::document(endpoint, id, &call.base) {
            Some(document) if method == "GET" => Ok(respond(StatusCode::OK, &document)),
            Some(_) => Err(ScimError::method_not_allowed("GET")),
            None => Err(not_found()),
        },
    }
}

async fn search(call: &Call, body: Body, scope: Scope) -> Reply {
    let parse = move |parameters: Object| Search::parse(&parameters, scope);
    let (search, _memory) = body::read(call, body, USER_BODY_BYTES_MAX, parse).await?;
    list(call, search).await
}

async fn list(call: &Call, search: Search) -> Reply {
    let (view, base) = (call.session.read().await?, call.base.clone());
    if search.scope == Scope::Users && search.conditions.iter().any(Condition::is_indexed) {
        return Ok(page(&view, &search, &base));
    }
    Ok(call.session.run_query(move || page(&view, &search, &base)).await?)
}

/// A page of the matching users, followed by the matching groups.
fn page(view: &DirectoryView, search: &Search, base: &str) -> Response {
    let Search { scope, conditions, skip, count, projection } = search;
    let (mut total, mut resources) = (0, Vec::new());
    if *scope != Scope::Groups {
        let (users_total, users) = view.find_users(conditions, *skip, *count);
        resources.extend(users.iter().map(|it| user::render(view, it, base, projection)));
        total += users_total;
    }
    if *scope != Scope::Users {
        let (skip, count) = (skip.saturating_sub(total), count.saturating_sub(resources.len()));
        let (groups_total, groups) = view.find_groups(conditions, skip, count);
        let (mut members, without_members) = (0, projection.without("members"));
        for found in &groups {
            let wanted = if members < PAGE_MEMBERS_MAX { projection } else { &without_members };
            resources.push(group::render(view, found, base, wanted));
            if wanted.includes("members") {
                members += view.members(&found.id).count();
            }
        }
        total += groups_total;
    }
    respond(StatusCode::OK, &list_response(total, skip + 1, resources))
}

async fn create_user(call: &Call, body: Body, wanted: Projection) -> Reply {
    let parse = |resource| {
        let mut attributes = DirectoryUser { active: true, ..DirectoryUser::default() };
        user::replace(&mut attributes, &patch::of_resource(resource)).map(|()| attributes)
    };
    let (attributes, _memory) = body::read(call, body, USER_BODY_BYTES_MAX, parse).await?;
    let (id, view) = call.session.create_user(attributes).await?;
    let resource = user::render(&view, &view.user(id.as_str())?, &call.base, &wanted);
    let location = [(LOCATION, format!("{}/Users/{id}", call.base))];
    Ok((location, respond(StatusCode::CREATED, &resource)).into_response())
}

async fn one_user(call: &Call, method: &str, id: &str, body: Body, wanted: Projection) -> Reply {
    let session = &call.session;
    let view = match method {
        "GET" => session.read().await?,
        "PUT" => {
            let (resource, _memory) = body::read(call, body, USER_BODY_BYTES_MAX, Ok).await?;
            let operations = patch::of_resource(resource);
            session.edit_user(id, |attributes| user::replace(attributes, &operations)).await?
        }
        "PATCH" => {
            let (request, _memory) = body::read(call, body, USER_BODY_BYTES_MAX, Ok).await?;
            let operations = patch::of_patch(&request, id)?;
            session.edit_user(id, |attributes| user::patch(attributes, &operations)).await?
        }
        "DELETE" => {
            session.remove_user(id).await?;
            return Ok(StatusCode::NO_CONTENT.into_response());
        }
        _ => return Err(ScimError::method_not_allowed("GET, PUT, PATCH, DELETE")),
    };
    Ok(respond(StatusCode::OK, &user::render(&view, &view.user(id)?, &call.base, &wanted)))
}

async fn create_group(call: &Call, body: Body, wanted: Projection) -> Reply {
    let parse = |resource| group::replace(patch::of_resource(resource));
    let (edit, _memory) = body::read(call, body, GROUP_BODY_BYTES_MAX, parse).await?;
    let (id, view) = call.session.create_group(edit).await?;
    let response = show_group(call, view, id.as_str(), wanted, StatusCode::CREATED).await?;
    Ok(([(LOCATION, format!("{}/Groups/{id}", call.base))], response).into_response())
}

async fn one_group(call: &Call, method: &str, id: &str, body: Body, wanted: Projection) -> Reply {
    let session = &call.session;
    let view = match method {
        "GET" => session.read().await?,
        "PUT" => {
            let parse = |resource| group::replace(patch::of_resource(resource));
            let (edit, _memory) = body::read(call, body, GROUP_BODY_BYTES_MAX, parse).await?;
            session.edit_group(id, edit).await?
        }
        "PATCH" => {
            let own_id = id.to_owned();
            let parse = move |request: Object| group::patch(patch::of_patch(&request, &own_id)?);
            let (edit, _memory) = body::read(call, body, GROUP_BODY_BYTES_MAX, parse).await?;
            let view = session.edit_group(id, edit).await?;
            if !wanted.is_explicit() {
                return Ok(StatusCode::NO_CONTENT.into_response());
            }
            view
        }
        "DELETE" => {
            session.remove_group(id).await?;
            return Ok(StatusCode::NO_CONTENT.into_response());
        }
        _ => return Err(ScimError::method_not_allowed("GET, PUT, PATCH, DELETE")),
    };
    show_group(call, view, id, wanted, StatusCode::OK).await
}

async fn show_group(
    call: &Call,
    view: DirectoryView,
    id: &str,
    wanted: Projection,
    status: StatusCode,
) -> Reply {
    /// The number of members above which a group is rendered on the background pool.
    const SMALL_GROUP: usize = 200;
    let (found, base) = (view.group(id)?, call.base.clone());
    let is_large = wanted.includes("members") && view.members(&found.id).nth(SMALL_GROUP).is_some();
    let render = move || respond(status, &group::render(&view, &found, &base, &wanted));
    Ok(if is_large { call.session.run_query(render).await? } else { render() })
}
