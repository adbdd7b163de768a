# One row for each operation of the management API, by its ID.
#
# The request:
#   url            the path and the query; a relative path is below /v1/orgs/acme/
#   headers, body  if needed; a body that is a string is sent as it is
# The equivalent RPC calls, all of which must succeed:
#   calls          pairs of a read's name and its request
#   get, list      the read of that name; both APIs must list the same number of items
#   schedule       the ID of a schedule that the report must contain
#   change         a command; both APIs must preview the same number of changes
# An intended difference:
#   stricter_for   callers whom only the management API refuses
#
# setup.yaml creates the objects and the callers, and defines $request, $schedule and $revision.
# $secret is the hash of a new key, and $own_org is the caller's organisation.

# Organisations
listOrganisations:
  url: /v1/orgs
  list: orgs
getOrganisation:
  url: /v1/orgs/acme
  get: {org: acme}
createOrganisation:
  url: /v1/orgs
  body: {org: new, name: New, owner: ann, owner_name: Ann}
  change: {create_org: {org: new, name: New, owner: ann, owner_name: Ann}}
replaceOrganisation:
  url: /v1/orgs/acme
  body: {name: New}
  change: {edit_org: {org: acme, name: New}}
updateOrganisation:
  url: /v1/orgs/acme
  body: {name: New}
  change: {edit_org: {org: acme, name: New}}
suspendOrganisation:
  url: suspend
  change: {suspend: {target: {org: acme}}}
resumeOrganisation:
  url: resume
  change: {resume: {target: {org: acme}}}
getDefaultAccessGroup:
  url: default-access-group
  get: {org: acme}
setDefaultAccessGroup:
  url: default-access-group
  body: {group: POS}
  change: {set_default: {org: acme, group: POS}}
clearDefaultAccessGroup:
  url: default-access-group
  change: {set_default: {org: acme, group: null}}
getRequestOutcome:
  url: requests/$request
  calls: [[outcome, {id: $request}]]
  stricter_for: [other_owner]

# Places
listZones:
  url: zones
  list: zones
getZone:
  url: zones/empty
  get: {zone: [acme, empty]}
createZone:
  url: zones
  body: {code: new, name: New}
  change: {put_zones: {org: acme, mode: create, rows: [{code: new, name: New}]}}
replaceZone:
  url: zones/empty
  body: {name: New}
  change: {put_zones: {org: acme, mode: edit, rows: [{code: empty, name: New}]}}
updateZone:
  url: zones/empty
  body: {name: New}
  change: {put_zones: {org: acme, mode: edit, rows: [{code: empty, name: New}]}}
deleteZone:
  url: zones/empty
  change: {remove: {target: {zone: [acme, empty]}}}
suspendZone:
  url: zones/empty/suspend
  change: {suspend: {target: {zone: [acme, empty]}}}
resumeZone:
  url: zones/empty/resume
  change: {resume: {target: {zone: [acme, empty]}}}
listConcepts:
  url: concepts
  list: concepts
getConcept:
  url: concepts/empty
  get: {concept: [acme, empty]}
createConcept:
  url: concepts
  body: {code: new, name: New}
  change: {put_concepts: {org: acme, mode: create, rows: [{code: new, name: New}]}}
replaceConcept:
  url: concepts/empty
  body: {name: New}
  change: {put_concepts: {org: acme, mode: edit, rows: [{code: empty, name: New}]}}
updateConcept:
  url: concepts/empty
  body: {name: New}
  change: {put_concepts: {org: acme, mode: edit, rows: [{code: empty, name: New}]}}
deleteConcept:
  url: concepts/empty
  change: {remove: {target: {concept: [acme, empty]}}}
suspendConcept:
  url: concepts/empty/suspend
  change: {suspend: {target: {concept: [acme, empty]}}}
resumeConcept:
  url: concepts/empty/resume
  change: {resume: {target: {concept: [acme, empty]}}}
listStores:
  url: stores
  list: {stores: {}}
getStore:
  url: stores/s1
  get: {store: [acme, s1]}
createStore:
  url: stores
  body: {code: new, zone: north, name: New}
  change: {put_stores: {org: acme, mode: create, rows: [{code: new, zone: {to: north}, name: New}]}}
replaceStore:
  url: stores/s1
  body: {zone: north, name: New}
  change: {put_stores: {org: acme, mode: edit, rows: [{code: s1, name: New}]}}
updateStore:
  url: stores/s1
  body: {name: New}
  change: {put_stores: {org: acme, mode: edit, rows: [{code: s1, name: New}]}}
deleteStore:
  url: stores/s4
  change: {remove: {target: {store: [acme, s4]}}}
suspendStore:
  url: stores/s1/suspend
  change: {suspend: {target: {store: [acme, s1]}}}
resumeStore:
  url: stores/s1/resume
  change: {resume: {target: {store: [acme, s1]}}}
getStoreAccessGroup:
  url: stores/s1/access-group
  get: {store: [acme, s1]}
setStoreAccessGroup:
  url: stores/s1/access-group
  body: {group: Instore}
  change: {allocate: {org: acme, stores: [s1], group: Instore}}
clearStoreAccessGroup:
  url: stores/s1/access-group
  change: {allocate: {org: acme, stores: [s1], group: null}}
allocateStores:
  url: bulk/allocate-stores
  body: {stores: [s1, s3], group: Instore}
  change: {allocate: {org: acme, stores: [s1, s3], group: Instore}}
suspendStores:
  url: bulk/suspend-stores
  body: {stores: [s1]}
  change: {set_stores_active: {org: acme, stores: [s1], active: false}}
resumeStores:
  url: bulk/resume-stores
  body: {stores: [s1]}
  change: {set_stores_active: {org: acme, stores: [s1], active: true}}
allocateMatchingStores:
  url: bulk/allocate-matching-stores
  body: {where: "code:s1", group: Instore}
  change: {allocate: {org: acme, stores: [s1], group: Instore}}
enforceTrial:
  url: bulk/enforce-trial
  body: {group: Instore, stores: [s1]}
  change: {end_trial: {group: Instore, end: enforce, stores: [s1]}}
dropTrial:
  url: bulk/drop-trial
  body: {group: Instore, stores: null}
  change: {end_trial: {group: Instore, end: drop, stores: null}}
enforceTrialAtMatchingStores:
  url: bulk/enforce-trial-at-matching-stores
  body: {group: Instore, where: "code:s1"}
  change: {end_trial: {group: Instore, end: enforce, stores: [s1]}}
dropTrialAtMatchingStores:
  url: bulk/drop-trial-at-matching-stores
  body: {group: Instore, where: "code:s1"}
  change: {end_trial: {group: Instore, end: drop, stores: [s1]}}
suspendMatchingStores:
  url: bulk/suspend-matching-stores
  body: {where: "code:s1"}
  change: {set_stores_active: {org: acme, stores: [s1], active: false}}
resumeMatchingStores:
  url: bulk/resume-matching-stores
  body: {where: "code:s1"}
  change: {set_stores_active: {org: acme, stores: [s1], active: true}}
startBreakGlassAtMatchingStores:
  url: bulk/break-glass-matching-stores?reason=test
  body: {where: "code:s1", group: Admin, duration_s: 60}
  change: {break_glass: {org: acme, stores: [s1], group: Admin, lasts_ms: 60000}}
listBreakGlass:
  url: break-glass
  list: overrides
getBreakGlass:
  url: break-glass/s2
  get: {override: [acme, s2]}
startBreakGlass:
  url: break-glass?reason=test
  body: {stores: [s1], group: Admin, duration_s: 60}
  change: {break_glass: {org: acme, stores: [s1], group: Admin, lasts_ms: 60000}}
listTills:
  url: tills
  list: {tills: {}}
getTill:
  url: tills/s1/t1
  get: {till: [acme, s1, t1]}
createTill:
  url: tills
  body: {store: s1, code: new}
  change: {put_tills: {org: acme, mode: create, rows: [{store: s1, code: new}]}}
replaceTill:
  url: tills/s1/t1
  body: {name: New}
  change: {put_tills: {org: acme, mode: edit, rows: [{store: s1, code: t1, name: {to: New}}]}}
updateTill:
  url: tills/s1/t1
  body: {name: New}
  change: {put_tills: {org: acme, mode: edit, rows: [{store: s1, code: t1, name: {to: New}}]}}
deleteTill:
  url: tills/s1/t1
  change: {remove: {target: {till: [acme, s1, t1]}}}
suspendTill:
  url: tills/s1/t1/suspend
  change: {suspend: {target: {till: [acme, s1, t1]}}}
resumeTill:
  url: tills/s1/t1/resume
  change: {resume: {target: {till: [acme, s1, t1]}}}
moveTill:
  url: tills/s1/t1/move
  body: {to: s2}
  change: {move_till: {org: acme, store: s1, till: t1, to: s2}}

# The API catalogue and access groups
listResources:
  url: resources
  list: resources
getResource:
  url: resources/Spare
  get: {resource: [acme, Spare]}
createResource:
  url: resources
  body: {name: New}
  change: {create_resource: {org: acme, id: New, description: ''}}
replaceResource:
  url: resources/Spare
  body: {description: New}
  change:
    apply:
      org: acme
      changes:
        - before: {resource: {org: acme, id: Spare, description: '', meta: &meta {created_by: "", created_at: 0, updated_by: "", updated_at: 0, revision: 0}}}
          after: {resource: {org: acme, id: Spare, description: New, meta: *meta}}
updateResource:
  url: resources/Spare
  body: {description: New}
  change:
    apply:
      org: acme
      changes:
        - before: {resource: {org: acme, id: Spare, description: '', meta: *meta}}
          after: {resource: {org: acme, id: Spare, description: New, meta: *meta}}
deleteResource:
  url: resources/Spare
  change: {remove: {target: {resource: [acme, Spare]}}}
listEndpoints:
  url: endpoints
  list: {endpoints: {}}
getEndpoint:
  url: endpoints/R0VUIC9zcGFyZQ
  get: {endpoint: [acme, GET /spare]}
createEndpoint:
  url: endpoints
  body: {method: GET, path: /new}
  change: {put_endpoints: {org: acme, mode: create, rows: [{method: GET, path: /new}]}}
replaceEndpoint:
  url: endpoints/R0VUIC9zcGFyZQ
  body: {method: GET, path: /spare, name: New}
  change:
    {put_endpoints: {org: acme, mode: edit, rows: [{method: GET, path: /spare, name: {to: New}}]}}
updateEndpoint:
  url: endpoints/R0VUIC9zcGFyZQ
  body: {name: New}
  change:
    {put_endpoints: {org: acme, mode: edit, rows: [{method: GET, path: /spare, name: {to: New}}]}}
deleteEndpoint:
  url: endpoints/R0VUIC9zcGFyZQ
  change: {remove: {target: {endpoint: [acme, GET /spare]}}}
listAccessGroups:
  url: access-groups
  list: {groups: {}}
getAccessGroup:
  url: access-groups/kiosk
  get: {group: [acme, kiosk]}
createAccessGroup:
  url: access-groups
  body: {grants: [{resource: Customer, levels: Read, class: Data}], name: New}
  change:
    create_group:
      org: acme
      grants: [{resource: Customer, class: data, levels: 1}]
      name: New
      description: ''
replaceAccessGroup:
  url: access-groups/kiosk
  body: {grants: [{resource: Customer, levels: Read, class: Data}], name: New}
  change: {edit_group: {org: acme, group: kiosk, name: New}}
updateAccessGroup:
  url: access-groups/kiosk
  body: {name: New}
  change: {edit_group: {org: acme, group: kiosk, name: New}}
deactivateAccessGroup:
  url: access-groups/kiosk/deactivate
  change: {deactivate_group: {org: acme, group: kiosk}}
reactivateAccessGroup:
  url: access-groups/kiosk/reactivate
  change: {reactivate_group: {org: acme, group: kiosk}}
getCatalogue:
  url: /v1/catalogue
  get: platform
listModules:
  url: modules
  list: modules
listPrivileges:
  url: privileges
  list: privileges

# Scopes, entities and access controls
listScopes:
  url: scopes
  list: scopes
getScope:
  url: scopes/acme.spare
  get: {scope: [acme, acme.spare]}
createScope:
  url: scopes
  body: {id: acme.new}
  change: {create_scope: {org: acme, id: acme.new, description: ''}}
replaceScope:
  url: scopes/acme.spare
  body: {description: New}
  change:
    apply:
      org: acme
      changes:
        - before: {scope: {org: acme, id: acme.spare, own: false, description: '', meta: *meta}}
          after: {scope: {org: acme, id: acme.spare, own: false, description: New, meta: *meta}}
updateScope:
  url: scopes/acme.spare
  body: {description: New}
  change:
    apply:
      org: acme
      changes:
        - before: {scope: {org: acme, id: acme.spare, own: false, description: '', meta: *meta}}
          after: {scope: {org: acme, id: acme.spare, own: false, description: New, meta: *meta}}
deleteScope:
  url: scopes/acme.spare
  change: {remove: {target: {scope: [acme, acme.spare]}}}
listEntities:
  url: entities
  list: entities
getEntity:
  url: entities/warranty
  get: {entity: [acme, warranty]}
createEntity:
  url: entities
  body: {id: new, name: New}
  change: {create_entity: {org: acme, id: new, name: New}}
replaceEntity:
  url: entities/warranty
  body: {name: New}
  change:
    apply:
      org: acme
      changes:
        - before: {entity: {org: acme, id: warranty, name: Warranties, meta: *meta}}
          after: {entity: {org: acme, id: warranty, name: New, meta: *meta}}
updateEntity:
  url: entities/warranty
  body: {name: New}
  change:
    apply:
      org: acme
      changes:
        - before: {entity: {org: acme, id: warranty, name: Warranties, meta: *meta}}
          after: {entity: {org: acme, id: warranty, name: New, meta: *meta}}
deleteEntity:
  url: entities/warranty
  change: {remove: {target: {entity: [acme, warranty]}}}
listAccessControls:
  url: access-controls
  list: controls
getAccessControl:
  url: access-controls/carts
  get: {control: [acme, carts]}
createAccessControl:
  url: access-controls
  body: {name: New, scopes: [cart.cart_read]}
  change: {create_control: {org: acme, name: New, description: '', scopes: [cart.cart_read]}}
replaceAccessControl:
  url: access-controls/carts
  body: {name: New, scopes: [cart.cart_read]}
  change: {edit_control: {org: acme, control: carts, verb: add, name: New}}
updateAccessControl:
  url: access-controls/carts
  body: {name: New}
  change: {edit_control: {org: acme, control: carts, verb: add, name: New}}
deleteAccessControl:
  url: access-controls/carts
  change: {remove: {target: {control: [acme, carts]}}}

# Users and permission sets
listUsers:
  url: users
  list: users
getUser:
  url: users/tess
  get: {user: [acme, tess]}
createUser:
  url: users
  body: {id: new, name: New, places: ["store:s1"]}
  change:
    {put_users: {org: acme, mode: create, rows: [{id: new, places: {to: ["store:s1"]}, name: New}]}}
replaceUser:
  url: users/tess
  body: {name: New, places: ["store:s1"]}
  change: {put_users: {org: acme, mode: edit, rows: [{id: tess, name: New}]}}
updateUser:
  url: users/tess
  body: {name: New}
  change: {put_users: {org: acme, mode: edit, rows: [{id: tess, name: New}]}}
deleteUser:
  url: users/tess
  change: {remove: {target: {user: [acme, tess]}}}
eraseUser:
  url: users/gone/erase
  change: {erase_user: {id: gone}}
readmitUser:
  url: readmissions
  body: {identifier: left}
  change: {readmit_user: {identifier: left}}
moveUsers:
  url: bulk/move-users
  body: {users: [stan], from_place: "store:s1", to_place: "store:s2"}
  change: {reassign: {move: {users: [stan], from: "store:s1", to: "store:s2"}}}
copyUser:
  url: bulk/copy-user
  body: {like: stan, id: new, name: New}
  change: {reassign: {copy: {like: stan, row: {id: new, name: New}}}}
transferHolders:
  url: bulk/transfer-holders
  body: {kind: permission_set, from: loyalty-explore, to: spare, users: [tess]}
  change:
    reassign: {transfer: {kind: permission_set, from: loyalty-explore, to: spare, users: [tess]}}
suspendUser:
  url: users/tess/suspend
  change: {suspend: {target: {user: [acme, tess]}}}
resumeUser:
  url: users/tess/resume
  change: {resume: {target: {user: [acme, tess]}}}
getUserPermissionSets:
  url: users/tess/permission-sets
  get: {user: [acme, tess]}
setUserPermissionSets:
  url: users/tess/permission-sets
  body: {items: [{set: spare, places: ["store:s1"]}]}
  change:
    {assign_sets: {org: acme, user: tess, verb: set, sets: [{bundle: spare, places: ["store:s1"]}]}}
addUserPermissionSet:
  url: users/tess/permission-sets
  body: {set: spare, places: ["store:s1"]}
  change:
    {assign_sets: {org: acme, user: tess, verb: add, sets: [{bundle: spare, places: ["store:s1"]}]}}
removeUserPermissionSet:
  url: users/tess/permission-sets/loyalty-explore
  change: {assign_sets: {org: acme, user: tess, verb: remove, sets: [{bundle: loyalty-explore}]}}
getUserRoles:
  url: users/olga/roles
  get: {user: [acme, olga]}
setUserRoles:
  url: users/olga/roles
  body: {items: [{role: search}]}
  change: {assign_user_roles: {org: acme, user: olga, verb: set, roles: [{bundle: search}]}}
addUserRole:
  url: users/olga/roles
  body: {role: search}
  change: {assign_user_roles: {org: acme, user: olga, verb: add, roles: [{bundle: search}]}}
removeUserRole:
  url: users/olga/roles/media
  change: {assign_user_roles: {org: acme, user: olga, verb: remove, roles: [{bundle: media}]}}
listPermissionSets:
  url: permission-sets
  list: sets
getPermissionSet:
  url: permission-sets/spare
  get: {set: [acme, spare]}
createPermissionSet:
  url: permission-sets
  body: {grants: [{module: Administration/Stores, actions: [view]}], name: New}
  change:
    create_set:
      {org: acme, grants: [{module: Administration/Stores, actions: V}], name: New, description: ''}
replacePermissionSet:
  url: permission-sets/spare
  body: {grants: [{module: Administration/Stores, actions: [view]}], name: New}
  change: {edit_set: {org: acme, set: spare, name: New}}
updatePermissionSet:
  url: permission-sets/spare
  body: {name: New}
  change: {edit_set: {org: acme, set: spare, name: New}}
deletePermissionSet:
  url: permission-sets/spare
  change: {remove: {target: {set: [acme, spare]}}}
clonePermissionSet:
  url: permission-sets/spare/clone
  body: {name: New}
  change: {create_set: {org: acme, grants: [], clone_of: spare, name: New, description: ''}}

# User groups
listUserGroups:
  url: user-groups
  list: user_groups
getUserGroup:
  url: user-groups/staff
  get: {user_group: [acme, staff]}
createUserGroup:
  url: user-groups
  body: {name: New}
  change: {create_user_group: {org: acme, name: New, description: ''}}
replaceUserGroup:
  url: user-groups/staff
  body: {name: New}
  change: {edit_user_group: {org: acme, group: staff, name: New}}
updateUserGroup:
  url: user-groups/staff
  body: {name: New}
  change: {edit_user_group: {org: acme, group: staff, name: New}}
deleteUserGroup:
  url: user-groups/staff?force=true
  change: {remove: {target: {user_group: [acme, staff]}, force: true}}
getUserGroupAccessControls:
  url: user-groups/staff/access-controls
  get: {user_group: [acme, staff]}
setUserGroupAccessControls:
  url: user-groups/staff/access-controls
  body: {items: [{control: carts, places: ["store:s1"]}]}
  change:
    assign_controls:
      {org: acme, group: staff, verb: set, controls: [{bundle: carts, places: ["store:s1"]}]}
addUserGroupAccessControl:
  url: user-groups/staff/access-controls
  body: {control: carts, places: ["store:s1"]}
  change:
    assign_controls:
      {org: acme, group: staff, verb: add, controls: [{bundle: carts, places: ["store:s1"]}]}
removeUserGroupAccessControl:
  url: user-groups/staff/access-controls/BRANDS_VIEWER
  change:
    {assign_controls: {org: acme, group: staff, verb: remove, controls: [{bundle: BRANDS_VIEWER}]}}
getUserGroupPermissionSets:
  url: user-groups/staff/permission-sets
  get: {user_group: [acme, staff]}
setUserGroupPermissionSets:
  url: user-groups/staff/permission-sets
  body: {items: [{set: spare, places: ["store:s1"]}]}
  change:
    assign_group_sets: {group: staff, verb: set, sets: [{bundle: spare, places: ["store:s1"]}]}
addUserGroupPermissionSet:
  url: user-groups/staff/permission-sets
  body: {set: spare, places: ["store:s1"]}
  change:
    assign_group_sets: {group: staff, verb: add, sets: [{bundle: spare, places: ["store:s1"]}]}
removeUserGroupPermissionSet:
  url: user-groups/staff/permission-sets/membercare-explore
  change:
    assign_group_sets: {group: staff, verb: remove, sets: [{bundle: membercare-explore}]}
listUserGroupMembers:
  url: user-groups/staff/members
  calls: [[get, {id: {user_group: [acme, staff]}, at: local}]]
  list: {members: {group: staff}}
setUserGroupMembers:
  url: user-groups/staff/members
  body: {items: []}
  change: {assign_members: {org: acme, group: staff, verb: remove, users: [tess]}}
getUserGroupMember:
  url: user-groups/staff/members/tess
  get: {user: [acme, tess]}
setUserGroupMember:
  url: user-groups/staff/members/stan
  body: {}
  change: {assign_members: {org: acme, group: staff, verb: add, users: [stan]}}
removeUserGroupMember:
  url: user-groups/staff/members/tess
  change: {assign_members: {org: acme, group: staff, verb: remove, users: [tess]}}
addUserGroupMembers:
  url: user-groups/staff/add-members
  body: {users: [stan]}
  change: {assign_members: {org: acme, group: staff, verb: add, users: [stan]}}
removeUserGroupMembers:
  url: user-groups/staff/remove-members
  body: {users: [tess]}
  change: {assign_members: {org: acme, group: staff, verb: remove, users: [tess]}}

# Applications and roles
listApplications:
  url: applications
  list: applications
getApplication:
  url: applications/erp
  get: {application: [acme, erp]}
createApplication:
  url: applications
  body: {id: new, roles: [], name: New}
  change:
    register_application:
      {org: acme, id: new, kind: application, roles: [], key: {id: new, secret: $secret}, name: New}
replaceApplication:
  url: applications/erp
  body: {name: New}
  change: {edit_application: {org: acme, application: erp, name: New}}
updateApplication:
  url: applications/erp
  body: {name: New}
  change: {edit_application: {org: acme, application: erp, name: New}}
deleteApplication:
  url: applications/erp
  change: {remove: {target: {application: [acme, erp]}}}
suspendApplication:
  url: applications/erp/suspend
  change: {suspend: {target: {application: [acme, erp]}}}
resumeApplication:
  url: applications/erp/resume
  change: {resume: {target: {application: [acme, erp]}}}
getApplicationRoles:
  url: applications/erp/roles
  get: {application: [acme, erp]}
setApplicationRoles:
  url: applications/erp/roles
  body: {items: [{role: endpoint.ccadmin.getSite}]}
  change:
    assign_roles:
      {org: acme, application: erp, verb: set, roles: [{bundle: endpoint.ccadmin.getSite}]}
addApplicationRole:
  url: applications/erp/roles
  body: {role: endpoint.ccadmin.getSite}
  change:
    assign_roles:
      {org: acme, application: erp, verb: add, roles: [{bundle: endpoint.ccadmin.getSite}]}
removeApplicationRole:
  url: applications/erp/roles/endpoint.ccadmin.getSites
  change:
    assign_roles:
      {org: acme, application: erp, verb: remove, roles: [{bundle: endpoint.ccadmin.getSites}]}
listRoles:
  url: roles
  list: roles
getRole:
  url: roles/spare
  get: {role: [acme, spare]}
createRole:
  url: roles
  body: {id: new, rights: [endpoint.ccadmin.getSite], name: New}
  change:
    create_role:
      {org: acme, id: new, rights: [endpoint.ccadmin.getSite], name: New, description: ''}
replaceRole:
  url: roles/spare
  body: {rights: [endpoint.ccadmin.getSite], name: New}
  change: {edit_role: {org: acme, role: spare, verb: add, name: New}}
updateRole:
  url: roles/spare
  body: {name: New}
  change: {edit_role: {org: acme, role: spare, verb: add, name: New}}
deleteRole:
  url: roles/spare
  change: {remove: {target: {role: [acme, spare]}}}
createAdminRole:
  url: /ccadmin/v1/adminRoles
  body: {repositoryId: new, accessRights: [{repositoryId: endpoint.ccadmin.getSite}], name: New}
  change:
    create_role:
      {org: $own_org, id: new, rights: [endpoint.ccadmin.getSite], name: New, description: ''}
  # These routes act on the caller's organisation, and an operator has none.
  stricter_for: [operator]
createApplicationID:
  url: /ccadmin/v1/applicationIds
  body: {type: application, roles: [], name: New}
  change:
    register_application:
      org: $own_org
      id: new
      kind: application
      roles: []
      key: {id: new, secret: $secret}
      name: New
  stricter_for: [operator]
updateApplicationID:
  url: /ccadmin/v1/applicationIds/erp
  body: {roles: [endpoint.ccadmin.getSite]}
  change:
    assign_roles:
      {org: $own_org, application: erp, verb: set, roles: [{bundle: endpoint.ccadmin.getSite}]}
  stricter_for: [operator]

# Credentials
listCredentials:
  url: credentials
  list: credentials
getCredential:
  url: credentials/gateway
  get: {credential: gateway}
createCredential:
  url: credentials
  body: {id: new, kind: user, user: stan}
  change:
    create_credential: {label: new, kind: {user: {org: acme, user: stan}}, id: new, secret: $secret}
updateCredential:
  url: credentials/gateway
  body: {allow_search: true}
  change:
    compound:
      org: acme
      commands: []
      attachments: [{set: {target: {credential: gateway}, value: search_right}}]
revokeCredential:
  url: credentials/gateway/revoke
  change: {revoke_credential: {id: gateway}}
listUserCredentials:
  url: users/stan/credentials
  get: {user: [acme, stan]}
listApplicationKeys:
  url: applications/erp/keys
  get: {application: [acme, erp]}
inviteUser:
  url: users/tess/invitations
  body: {duration_s: 60}
  change: {invite: {org: acme, user: tess, lasts_ms: 60000, id: new, secret: $secret}}
redeemInvitation:
  url: redeem-invitation
  body: {id: new}
  change: {redeem_invitation: {label: Tess, id: new, secret: $secret}}
rotateApplicationKey:
  url: applications/erp/rotate-key
  body: {id: new}
  change: {rotate_key: {org: acme, application: erp, key: {id: new, secret: $secret}}}

# Directories
listDirectories:
  url: directories
  list: {only: {list: applications, kind: directory}}
getDirectory:
  url: directories/okta
  get: {application: [acme, okta]}
createDirectory:
  url: directories
  body: {id: new, name: New, places: [org]}
  change:
    compound:
      org: acme
      commands:
        - register_application:
            {org: acme, id: new, kind: application, roles: [], key: {id: new, secret: $secret}, name: New}
      attachments: [{set: {target: {application: [acme, new]}, value: {directory: {places: [org]}}}}]
replaceDirectory:
  url: directories/okta
  body: {name: New, places: [org]}
  change: {edit_application: {org: acme, application: okta, name: New}}
updateDirectory:
  url: directories/okta
  body: {places: ["zone:north"]}
  change:
    compound:
      org: acme
      commands: []
      attachments:
        - set: {target: {application: [acme, okta]}, value: {directory: {places: ["zone:north"]}}}
deleteDirectory:
  url: directories/idle
  change: {remove: {target: {application: [acme, idle]}}}
suspendDirectory:
  url: directories/okta/suspend
  change: {suspend: {target: {application: [acme, okta]}}}
resumeDirectory:
  url: directories/okta/resume
  change: {resume: {target: {application: [acme, okta]}}}
listDirectoryKeys:
  url: directories/okta/keys
  get: {application: [acme, okta]}
rotateDirectoryKey:
  url: directories/okta/rotate-key
  body: {id: new}
  change: {rotate_key: {org: acme, application: okta, key: {id: new, secret: $secret}}}
listDirectoryUsers:
  url: directories/okta/users
  get: {application: [acme, okta]}
listDirectoryUserGroups:
  url: directories/okta/user-groups
  get: {application: [acme, okta]}
linkToDirectory:
  url: directories/okta/link
  body: {users: [{id: stan, user_name: stan}]}
  change:
    compound:
      org: acme
      commands: []
      attachments:
        - set: {target: {user: [acme, stan]}, value: {link: {directory: okta, user_name: stan}}}
unlinkFromDirectory:
  url: directories/okta/unlink
  body: {users: [lina]}
  change:
    compound: {org: acme, commands: [], attachments: [{clear: {target: {user: [acme, lina]}, kind: link}}]}
getDirectoryReport:
  url: reports/directories
  calls: [[directories, {org: acme}]]

# Settings
getSettings:
  url: settings
  get: {settings: acme}
replaceSettings:
  url: settings
  body: {contact: New}
  change: {edit_settings: {org: acme, contact: {to: New}}}
updateSettings:
  url: settings
  body: {contact: New}
  change: {edit_settings: {org: acme, contact: {to: New}}}
listIssuers:
  url: issuers
  get: {settings: acme}
getIssuer:
  url: issuers/login
  get: {settings: acme}
replaceIssuer:
  url: issuers/login
  body:
    issuer: login
    audiences: [new]
    algorithms: [EdDSA]
    user_claim: sub
    keys: [{kty: OKP, crv: Ed25519, x: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo}]
  change:
    put_issuer:
      org: acme
      issuer:
        id: login
        issuer: login
        audiences: [new]
        algorithms: [EdDSA]
        subject: {user: sub}
        leeway-s: 30
        keys: {fixed: [{numbers: {ed25519: {x: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo}}}]}
updateIssuer:
  url: issuers/login
  body: {audiences: [new]}
  change:
    put_issuer:
      org: acme
      issuer:
        id: login
        issuer: login
        audiences: [new]
        algorithms: [EdDSA]
        subject: {user: sub}
        leeway-s: 30
        keys: {fixed: [{numbers: {ed25519: {x: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo}}}]}
deleteIssuer:
  url: issuers/login
  change: {remove_issuer: {org: acme, issuer: login}}
createIssuer:
  url: issuers
  body:
    id: new
    issuer: new
    audiences: [new]
    algorithms: [EdDSA]
    user_claim: sub
    keys: [{kty: OKP, crv: Ed25519, x: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo}]
  change:
    put_issuer:
      org: acme
      issuer:
        id: new
        issuer: new
        audiences: [new]
        algorithms: [EdDSA]
        subject: {user: sub}
        leeway-s: 30
        keys: {fixed: [{numbers: {ed25519: {x: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo}}}]}

# Decisions and reports
check:
  url: check
  body: {subject: "application:erp", action: GET, resource: /v2/leads}
  calls:
    - [check, {org: acme, subject: "application:erp", action: GET, resource: /v2/leads}]
  # The RPC API answers with a denial, for the reason `org_unknown`.
  stricter_for: [other_owner]
explain:
  url: explain
  body: {subject: "application:erp", action: GET, resource: /v2/leads}
  calls:
    - [explain, {org: acme, subject: "application:erp", action: GET, resource: /v2/leads}]
  stricter_for: [other_owner]
whoAmI:
  url: whoami
  calls: [[whoami, {}]]
  stricter_for: [other_owner]
whoCan:
  url: reports/who-can?action=GET&resource=/v2/leads
  calls: [[holders, {org: acme, action: GET, resource: /v2/leads}]]
whoCould:
  url: reports/who-could?action=GET&resource=/v2/leads&since=2020-01-01T00:00:00Z&until=2100-01-01T00:00:00Z
  # Like this call, it needs a view of the whole organisation.
  calls: [[lint, {org: acme}]]
listFollowers:
  url: reports/followers
  calls: [[matrix, {org: acme}]]
countStoresByZoneAndGroup:
  url: reports/zone-groups
  calls: [[matrix, {org: acme}]]
listGroupActions:
  url: reports/group-actions
  calls: [[matrix, {org: acme}]]
whatCan:
  url: reports/what-can?subject=application:erp
  calls: [[what_can, {org: acme, subject: "application:erp"}]]
listEffectiveScopes:
  url: reports/effective-scopes?subject=user:stan
  calls: [[effective_scopes, {org: acme, subject: "user:stan"}]]
getEntitlements:
  url: reports/entitlements?subject=user:tess
  calls: [[holdings, {org: acme, subject: "user:tess"}]]
compareSubjects:
  url: reports/comparison?first=user:stan&second=user:tess
  calls:
    - [what_can, {org: acme, subject: "user:stan"}]
    - [what_can, {org: acme, subject: "user:tess"}]
getOverview:
  url: reports/overview
  calls: [[overview, {org: acme, part: summary}]]
getTraffic:
  url: reports/traffic
  calls: [[overview, {org: acme, part: traffic}]]
lint:
  url: reports/lint
  calls: [[lint, {org: acme}]]
listCalls:
  url: reports/calls
  calls: [[calls, {org: acme}]]
listUsage:
  url: reports/usage
  calls: [[usage, {org: acme}]]
listDenials:
  url: reports/denials
  calls: [[denials, {org: acme, max: 100}]]
suggestAccessGroupFromUsage:
  url: reports/suggested-access-group
  calls: [[suggest_from_usage, {org: acme}]]
suggestAccessGroup:
  url: reports/suggested-access-group
  body: "method,path\nGET,/v2/leads\n"
  calls: [[suggest, {org: acme, calls: [[GET, /v2/leads, 1]]}]]
getMatrix:
  url: matrices/groups_data
  calls: [[matrix, {org: acme, query: {kind: groups_data}}]]

# Audit log
listAuditEntries:
  url: audit/entries
  calls: [[audit, {org: acme}]]
getAuditEntry:
  url: audit/entries/$revision
  calls: [[audit_entry, {revision: $revision}]]
undoAuditEntry:
  url: audit/entries/$revision/undo
  calls: [[inverse, {of: $revision}]]
  change: {put_stores: {org: acme, mode: edit, rows: [{code: s1, name: One}]}}
readAuditFeed:
  url: audit/feed
  calls: [[audit_feed, {query: {org: acme}, start: oldest}]]
diffRevisions:
  url: audit/diff?from=8
  calls: [[diff, {org: acme, from: 8, to: $revision}]]
getRevisionAt:
  url: audit/revision?time=2026-05-28T20:26:40.020Z
  calls: [[revision_at, {org: acme, time: 1780000000020}]]
streamEvents:
  url: events?after=1&count=1
  calls: [[watch, {org: acme, max: 1, wait_ms: 0, from: 1}]]

# Proposals
listProposals:
  url: proposals
  list: proposals
getProposal:
  url: proposals/$request
  get: {proposal: [acme, $request]}
approveProposal:
  url: proposals/$request/approve
  change: {approve: {org: acme, proposal: $request}}
declineProposal:
  url: proposals/$request/decline?reason=test
  change: {decline: {org: acme, proposal: $request}}
withdrawProposal:
  url: proposals/$request/withdraw
  change: {withdraw: {org: acme, proposal: $request}}

# Schedules
listSchedules:
  url: schedules
  calls: [[schedules, {org: acme}]]
getSchedule:
  url: schedules/$schedule
  schedule: $schedule
cancelSchedule:
  url: schedules/$schedule/cancel
  change: {schedule: {cancel: {id: $schedule}}}

# Access reviews. A fingerprint is what `getReview` reports for that right.
listReviews:
  url: reviews
  calls: [[reviews, {org: acme}]]
createReview:
  url: reviews
  body: {id: q1, place: "zone:north"}
  change: {review: {create: {id: q1, place: "zone:north"}}}
getReview:
  url: reviews/q4
  calls: [[review, {org: acme, id: q4}]]
exportReview:
  url: reviews/q4/export
  calls: [[review, {org: acme, id: q4}]]
confirmRights:
  url: reviews/q4/confirm
  body: {targets: ["tess/permission-set:loyalty-explore"]}
  change:
    review:
      decide:
        id: q4
        verdict: confirmed
        rights:
          - user: tess
            right: "permission-set:loyalty-explore"
            fingerprint: "634660455bff29ae748a183006c84670"
            last_use: unknown
revokeRights:
  url: reviews/q4/revoke
  body: {targets: ["tess/permission-set:loyalty-explore"]}
  change:
    review:
      decide:
        id: q4
        verdict: revoked
        rights:
          - user: tess
            right: "permission-set:loyalty-explore"
            fingerprint: "634660455bff29ae748a183006c84670"
            last_use: unknown
closeReview:
  url: reviews/q4/close
  records_usage: true
  change: {review: {close: {id: q4, undecided: [], is_last: true}}}
deleteReview:
  url: reviews/q3
  change: {review: {delete: {id: q3, part: 0}}}

# Files, which the CLI turns into these calls
exportPolicy:
  url: policy
  calls: [[lint, {org: acme}]]
applyPolicy:
  url: policy/apply
  body: {resources: {Spare: New}}
  change:
    apply:
      org: acme
      changes:
        - before: {resource: {org: acme, id: Spare, description: '', meta: *meta}}
          after: {resource: {org: acme, id: Spare, description: New, meta: *meta}}
testPolicy:
  url: policy/test
  body:
    {tests: [{name: Leads, subject: "till:s1/t1", action: GET, resource: /v2/leads, expect: deny}]}
  calls:
    - [check, {org: acme, subject: "till:s1/t1", action: GET, resource: /v2/leads}]
  # The node reads a file only for users and operators.
  stricter_for: [application, enforcement_point, other_owner]
importCsv:
  url: imports/csv/stores
  body: "code,name\ns1,New\n"
  change: {put_stores: {org: acme, mode: import, rows: [{code: s1, name: New}]}}
importMatrix:
  url: imports/matrix?kind=access-groups
  body: "Resource,Kiosk\nCustomer,RW\n"
  calls: [[matrix, {org: acme, query: {kind: groups_data}}]]
  change:
    edit_cells: {columns: [{column: {group: kiosk}, cells: [{row: {resource: [Customer, data]}, value: 3}]}]}
importOpenApi:
  url: imports/openapi?share_resources=true
  body: {openapi: 3.1.0, paths: {/new: {get: {tags: [Customer]}}}}
  change:
    put_endpoints:
      {org: acme, mode: import, rows: [{method: GET, path: /new, resource: {to: Customer}}]}
exportRows:
  url: exports/stores
  calls: [[list, {query: {org: acme, list: {stores: {}}, limit: 100}, at: local}]]
  stricter_for: [other_owner]

# Exclusions and custom modules
listExclusions:
  url: exclusions
  calls: [[attachments, {org: acme}]]
setExclusion:
  url: exclusions/new
  body: {permission_sets: [spare], user_groups: [staff]}
  change:
    compound:
      org: acme
      commands: []
      attachments:
        - exclusion: {target: {org: acme}, id: new, exclusion: {permission-sets: [spare], user-groups: [staff]}}
deleteExclusion:
  url: exclusions/duties
  change:
    compound: {org: acme, commands: [], attachments: [{exclusion: {target: {org: acme}, id: duties, exclusion: null}}]}
setCustomModule:
  url: modules
  body: {id: Till/Refunds, offered: [view]}
  change:
    compound: {org: acme, commands: [], attachments: [{module: {target: {org: acme}, id: Till/Refunds, offered: V}}]}

# Rules, which are as visible as user groups, and hours, which are as visible as their place
listRules:
  url: rules
  calls: [[attachments, {org: acme}]]
getRule:
  url: rules/till
  get: {user_group: [acme, temps]}
setRule:
  url: rules/new
  body: {group: temps, allow: refund/void}
  change:
    rule: [new, {set: {group: temps, allow: refund/void, tests: [], at: [], except: [], bounds: {}}}]
updateRule:
  url: rules/till
  body: {allow: refund/void}
  change: {rule: [till, {edit: {allow: refund/void}}]}
deleteRule:
  url: rules/till
  change: {rule: [till, remove]}
listLimits:
  url: rules/till/limits
  get: {user_group: [acme, temps]}
setLimit:
  url: rules/till/limits
  body: {place: "store:s3", up_to: "20"}
  change: {rule: [till, {limit: {set: {place: "store:s3", bounds: {}, amount: "20"}}}]}
removeLimits:
  url: rules/till/limits/store:s3
  change: {rule: [till, {limit: {remove: {place: "store:s3", bounds: {}}}}]}
listHours:
  url: hours
  calls: [[attachments, {org: acme}]]
getHours:
  url: hours/store:s3/weekly
  get: {store: [acme, s3]}
setHours:
  url: hours/store:s1/weekly
  body: {open: []}
  change: {hours: ["store:s1", {set: {weekly: []}}]}
deleteHours:
  url: hours/store:s3/weekly
  change: {hours: ["store:s3", {remove: {date: null}}]}

# Memberships at places, and assignable groups
listUserGroupPlacedMembers:
  url: user-groups/temps/placed-members
  get: {user_group: [acme, temps]}
getUserPlacedMemberships:
  url: users/lent/placed-memberships
  get: {user: [acme, lent]}
addUserGroupPlacedMembers:
  url: user-groups/temps/add-placed-members
  body: {users: [stan], places: ["store:s2"]}
  change: {place_members: {group: temps, users: [stan], places: ["store:s2"], change: {add: {}}}}
removeUserGroupPlacedMembers:
  url: user-groups/temps/remove-placed-members
  body: {users: [lent], places: ["store:s3"]}
  change: {place_members: {group: temps, users: [lent], places: ["store:s3"], change: remove}}
getAssignableGroups:
  url: user-groups/staff/may-assign
  get: {user_group: [acme, staff]}
setAssignableGroups:
  url: user-groups/staff/may-assign
  body: {items: [temps]}
  change: {may_assign: {group: staff, verb: set, targets: [temps]}}
