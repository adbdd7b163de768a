//! Lists every field and variant of every stored type, so that a new one does not compile until it
//! has a cluster version.
//!
//! An older node would drop what it does not know, and compute another history hash. Whoever adds
//! something here must therefore make [`min_version`](super::Object::min_version) return the new
//! version for the objects that use it, and list the types that it contains.

use crate::{
    access, access_rule, action_table, audit_retention, command, condition, directory, effects,
    erasure, exclusion, follower, former_user, hours, intent, issuer, local_limits, memberships,
    object, outcome, people, permission, place, platform, proposal, provider_session, review,
    schedule, sign_in, temporary_places,
};

macro_rules! structs {
    ($($module:ident::$name:ident { $($field:ident),* })*) => {
        $(const _: fn(&$module::$name) = |$module::$name { $($field: _),* }| {};)*
    };
}

macro_rules! enums {
    ($($module:ident::$name:ident {
        $($variant:ident $(($($unnamed:tt),*))? $({ $($field:ident),* })?),*
    })*) => {
        $(const _: fn(&$module::$name) =
            |($($module::$name::$variant $(($($unnamed),*))? $({ $($field: _),* })?)|*)| {};)*
    };
}

// Cluster version 1, except for `Recorded::idempotency`, and the trials of version 6.
structs! {
    object::Cluster { id, incarnation, catalogue, meta, retired_nodes }
    object::Meta { created_by, created_at, updated_by, updated_at, revision }
    object::Org { org, name, active, default_group, meta, default_observe, default_trial }
    object::Zone { org, code, name, parent, meta, suspended }
    object::Concept { org, code, name, parent, meta, suspended }
    object::Store { org, code, name, zone, concept, active, group, details, meta, observe, trial }
    object::StoreDetails { external_ids, latitude_e7, longitude_e7, time_zone, language, currency }
    object::Till { org, store, code, name, active, meta }
    object::Resource { org, id, description, meta }
    object::Endpoint { org, id, method, template, matchable, name, resource, class, level, meta,
        routes }
    object::Routes { open, scopes, all_scopes, permissions, instance }
    permission::Permission { module, action }
    object::Group { org, id, name, description, kind, active, wildcard, grants, meta }
    access::Grant { resource, class, levels, narrow }
    object::User { org, id, name, user_type, active, meta, more }
    people::UserMore { email, audience, places, designation, groups, sets, roles, profile, sync }
    people::Designation { name, level }
    people::Membership { group, bounds }
    place::Bounds { not_before, not_after }
    people::SetGrant { set, places, bounds }
    people::RoleGrant { role, bounds }
    people::Profile { title, first, middle, last, mobile }
    object::Credential { id, label, kind, secret, revoked, meta, bounds }
    people::Scope { org, id, description, own, meta }
    people::Entity { org, id, name, meta }
    people::Control { org, id, name, description, audience, scopes, meta }
    people::UserGroup { org, id, name, description, audience, controls, meta }
    people::ControlGrant { control, places, bounds }
    people::PermissionSet { org, id, name, description, grants, meta }
    permission::ModuleGrant { module, actions }
    people::Role { org, id, name, description, rights, meta }
    people::Application { org, id, name, kind, active, roles, inert_roles, scopes, group, source,
        external, meta }
    people::Override { org, store, group, before, until, meta }
    people::Settings { org, contact, least_privilege_registration, meta, approval_required, issuers
        }
    issuer::Issuer { id, issuer, audiences, keys, algorithms, subject, leeway_s }
    issuer::PublicKey { id, algorithm, numbers, issuer }
    platform::Platform { version, groups, modules, sets, scopes, domains, controls, default_scopes,
        privileges, roles, default_role, inert_roles, endpoints, meta, issuer_hosts }
    platform::BuiltIn { id, name, description, wildcard, grants }
    platform::Module { id, offered }
    platform::StandardSet { id, name, description, grants }
    platform::PlatformScope { id, domain, entity, level, description, implies }
    platform::Domain { id, name }
    platform::PlatformControl { id, name, description, audience, domain, scopes }
    platform::Privilege { id, description, kind }
    platform::PlatformRole { id, name, description, rights, internal }
    platform::PlatformEndpoint { id, template, endpoint_privilege, privileges, by_type }
    people::Clock { tick, meta }
    proposal::Proposal { org, id, maker, user, until, planned_at, reason, command, meta }
    object::Tombstone { org, what, meta, former_user }
    outcome::Recorded { actor, at, outcome, idempotency }
    outcome::Rejection { code, message, examples, count }
    outcome::AuditRow { revision, at, org, actor, actor_label, request_id, job, reason, command,
        changes }
    object::Delta { before, after }
}
enums! {
    access::Class { Data, Config }
    access::Level { Read, Write }
    permission::Action { View, Create, Edit, Delete, Approval }
    object::GroupKind { BuiltIn, Custom }
    access::Narrow { Only(_), Except(_) }
    object::UserType { Owner, Admin, Standard }
    people::Audience { Employee, Customer }
    place::Place { Org, Zone(_), Concept(_), Store(_) }
    place::PlaceLevel { Org, Zone, Concept, Store }
    object::CredentialKind { Operator, User { org, user }, EnforcementPoint { org, place },
        Application { org, application }, Invitation { org, user } }
    object::Secret { TokenHash(_), CertificateFingerprint(_) }
    people::ApplicationType { Application, Extension }
    issuer::KeySource { Url(_), Fixed(_) }
    issuer::Algorithm { RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, EdDSA }
    issuer::KeyNumbers { Rsa { n, e }, P256 { x, y }, P384 { x, y }, Ed25519 { x } }
    issuer::TokenSubject { User(_), Till { store, till }, Application(_) }
    platform::ScopeLevel { ReadOwn, ManageOwn, Read, Manage }
    platform::PrivilegeKind { Application, Endpoint, Internal }
    command::Actor { System, Credential(_) }
    outcome::Outcome { Committed { revision, changed, warnings }, Rejected(_) }
}

// Cluster version 2.
structs! {
    object::Attachment { org, target, value, meta }
    // `stored_rows` encodes `optional` in the fields of version 2.
    action_table::Condition { of, property, equals, optional }
    directory::Directory { places }
    directory::Link { directory, user_name, external_id, name_derived, deactivated, suspended,
        active_unassigned, email_secondary }
    issuer::IssuerOptions { email_verification, audience_claim, sign_in }
    issuer::SignIn { client_id, scopes }
    sign_in::SignInRecord { issuer, iss, client_id, issued_at, since }
    temporary_places::TemporaryPlace { place, source, bounds }
    object::Record { org, value, meta }
    schedule::Schedule { id, due, time_zone, command, credential, user, reason, approved, status,
        failure }
    schedule::Failure { code, message }
    review::Review { id, name, place, due, status }
    review::ReviewedUser { review, user, name, rights }
    review::ReviewedRight { key, name, places, more_places, until, details, fingerprint, last_use,
        decision, note }
    review::RightKey { kind, id }
    review::Decision { verdict, by, at, revision, comment }
    object::ErasureMarker { org, pseudonym, meta }
    effects::Step { tick, requests_floor, audit, writes, recorded, forget, forget_upto, erasure }
    effects::AuditHeader { org, actor, actor_label, request_id, job, reason, command }
    command::Idempotency { key, request }
    erasure::Erasure { org, pseudonym, revision, position, rewritten }
    effects::Position { id, follows, version }
}
enums! {
    object::AttachmentValue { ExternalId(_), ServiceAccount, ActionTable(_), SearchRight,
        Directory(_), Link(_), IssuerOptions(_), SignIn(_), PermissionSets(_), Labels(_),
        TemporaryPlaces(_), Author(_), Intent(_), ProviderSessions(_), Exclusions(_), Modules(_),
        Follower(_), PlacedMemberships(_), MayAssign(_), FollowerKey(_), Limits(_) }
    action_table::PropertySource { Resource, Action }
    action_table::Scalar { Bool(_), Integer(_), Text(_) }
    issuer::EmailVerification { Required, Vouched, Assumed }
    temporary_places::PlaceSource { Set(_), UserGroup(_), Role(_) }
    object::RecordValue { Schedule(_), Review(_), ReviewedUser(_) }
    schedule::ScheduleStatus { Pending, Done, Failed, Cancelled }
    review::ReviewStatus { Open, Closed, Deleting }
    review::RightKind { PermissionSet, UserGroup, Role, UserType }
    review::LastUse { Unknown, At(_), NoneSince(_) }
    review::Verdict { Confirmed, Revoked }
    review::Note { Changed(_), Restored(_), Ended(_) }
    effects::Write { Put(_), Remove(_) }
}

// Cluster version 3, with the attachments from `Author` to `Follower`. A table without `properties`
// and `require` needs only version 2.
structs! {
    action_table::Table { creator_property, properties, rows }
    action_table::Row { action, when, require, scopes }
    exclusion::Exclusion { permission_sets, user_groups, roles, overlapping_places_only }
    follower::Follower { place, offline_seconds, enforcement_points, org_wide_users, emails }
    intent::Intent { references, objects, differences, approver, is_request, rule }
    intent::ResolvedReference { kind, text, id }
    provider_session::ProviderSessions { by_credential, revoked, revoked_at }
    audit_retention::AuditRetention { value, meta }
    audit_retention::Retention { days, floor }
    audit_retention::Floor { revision, head }
}
enums! {
    // No table can decode `Person`, or the tests after `Time`. Rules, in version 4, have them.
    condition::PropertyType { Number, Text, Boolean, Address, Person }
    condition::Test { Compare(_, _, _), OneOf(_, _), NotEqual(_, _), Creator { is_subject }, Time(_),
        Subject { property, is_subject }, Pair(_, _, _), StoreOpen, Outside(_) }
    intent::BundleKind { AccessGroup, AccessControl, UserGroup, PermissionSet, Role }
}

// Cluster version 4, with the attachments from `PlacedMemberships` to `FollowerKey`.
structs! {
    access_rule::AccessRule { org, id, terms, meta }
    access_rule::RuleTerms { group, allow, tests, at, except, bounds }
    follower::FollowerKey { follower, retired }
    hours::Hours { org, place, opening, meta }
    memberships::PlacedMembership { group, place, bounds }
}
enums! {
    hours::Opening { Weekly(_), Dated { date, windows } }
}

// Cluster version 5, with the attachment `Limits` and `Intent::rule`.
structs! {
    intent::IntendedRule { id, group, allow, property }
    local_limits::LocalLimits { limits, derived, exceptions }
    local_limits::LocalLimit { place, bounds, amount }
}

// Cluster version 6, with `Tombstone::former_user`.
structs! {
    former_user::FormerUser { identifiers, deleted_by }
}

// Cluster version 6, with `UserMore::sync`.
structs! {
    people::SyncMarks { jobs, missing }
    people::SyncedJob { group, place, until }
}
