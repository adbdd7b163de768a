//! Routes: the ways to get access to an endpoint other than by its resource, as numbers. An
//! endpoint's target refers to its route.

use bailiwick_model::access::Level;
use bailiwick_model::ids::EndpointId;
use bailiwick_model::object::Endpoint;
use bailiwick_model::path::method_and_parts;
use bailiwick_model::permission::Action;
use bailiwick_model::platform::PlatformEndpoint;
use bailiwick_model::request::Obligations;

use super::symbols::{NOBODY, SymbolTable};

/// A permission that an endpoint names.
#[derive(Clone, Copy, Debug)]
pub struct PermissionRoute {
    pub key: u32,
    /// Whether the permission is for viewing only.
    pub is_read: bool,
}

/// The routes to one endpoint.
#[derive(Clone, Debug, Default)]
pub struct Route {
    /// Whether everybody may call the endpoint.
    pub open: bool,
    /// Whether nothing could permit a call if the endpoint has no resource either.
    pub closed: bool,
    /// Whether calls only read.
    pub is_read: bool,
    /// Whether a call creates an instance.
    pub is_create: bool,
    /// Whether the endpoint is about a single instance.
    pub instance: bool,
    /// Whether all scopes are needed. Otherwise one is enough.
    pub all_scopes: bool,
    pub scopes: Box<[u32]>,
    pub permissions: Box<[PermissionRoute]>,
    /// The privilege for this endpoint alone, if it belongs to the platform.
    pub endpoint_privilege: Option<u32>,
    /// Functional privileges that permit a call. One is enough.
    pub privileges: Box<[u32]>,
    /// Whether calls leave out card data when an application makes them.
    pub omits_card_data: bool,
    /// Set if applications may only use it for extensions. The id serves to find the parameter that
    /// names a registration.
    pub by_type: Option<EndpointId>,
}

impl Route {
    /// Returns the route of an endpoint that is only accessible by its resource, if it has one.
    pub fn none() -> Self {
        Self { closed: true, ..Self::default() }
    }

    /// Returns the routes to an endpoint of an org; `None` if there is nothing to know besides its
    /// resource.
    pub fn of_own(endpoint: &Endpoint, names: &SymbolTable, omits_card_data: bool) -> Option<Self> {
        let Some(routes) = endpoint.routes.as_deref() else {
            return omits_card_data.then(|| Self { omits_card_data, ..Self::none() });
        };
        let permission = |permission: &bailiwick_model::permission::Permission| PermissionRoute {
            key: names.permission_of(permission),
            is_read: permission.action == Action::View,
        };
        Some(Self {
            open: routes.open,
            closed: routes.scopes.is_empty() && routes.permissions.is_empty(),
            is_read: endpoint.level == Level::Read,
            is_create: &*endpoint.method == "POST"
                && !routes.instance
                && endpoint.level == Level::Write,
            instance: routes.instance,
            all_scopes: routes.all_scopes,
            scopes: routes
                .scopes
                .iter()
                .map(|id| names.known_scope(id.as_str()).unwrap_or(NOBODY))
                .collect(),
            permissions: routes.permissions.iter().map(permission).collect(),
            omits_card_data,
            ..Self::default()
        })
    }

    /// The obligations of every permit to an application (APP-9).
    pub fn always(&self) -> Obligations {
        if self.omits_card_data { Obligations::OMIT_PCI } else { Obligations::empty() }
    }

    /// The ways into an endpoint of the platform.
    pub fn of_platform(endpoint: &PlatformEndpoint, names: &SymbolTable) -> Self {
        let number = |id: &bailiwick_model::ids::PrivilegeId| names.privilege(id).unwrap_or(NOBODY);
        Self {
            closed: endpoint.endpoint_privilege.is_none() && endpoint.privileges.is_empty(),
            is_read: Level::of_method(method_and_parts(endpoint.id.as_str()).0) == Level::Read,
            endpoint_privilege: endpoint.endpoint_privilege.as_ref().map(number),
            privileges: endpoint.privileges.iter().map(number).collect(),
            omits_card_data: endpoint.endpoint_privilege.is_some(),
            by_type: endpoint.by_type.then(|| endpoint.id.clone()),
            ..Self::default()
        }
    }
}
