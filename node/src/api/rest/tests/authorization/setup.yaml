# The changes that create the objects and the callers of operations.yaml. The organisations `acme`
# and `rival` exist already, and each has the owner `ann`.

- change:
    put_zones: {org: acme, mode: create, rows: [{code: north, name: North}, {code: empty, name: Empty}]}
- change:
    put_concepts: {org: acme, mode: create, rows: [{code: empty, name: Empty}]}
- change:
    put_stores:
      org: acme
      mode: create
      rows:
        - {code: s1, name: One, zone: {to: north}}
        - {code: s2, name: Two, zone: {to: north}}
        - {code: s3, name: Outside the admin's zone}
        - {code: s4, name: Empty, zone: {to: north}}
- change:
    put_tills: {org: acme, mode: create, rows: [{store: s1, code: t1}, {store: s3, code: t1}]}
- change:
    compound:
      org: acme
      commands:
        - allocate: {org: acme, stores: [s1], group: POS}
        - create_resource: {org: acme, id: Customer, description: ""}
        - create_resource: {org: acme, id: Spare, description: ""}
        - put_endpoints:
            org: acme
            mode: import
            rows:
              - {method: GET, path: /spare}
              - {method: GET, path: /v2/leads, resource: {to: Customer}}
        - create_group:
            org: acme
            name: Kiosk
            description: ""
            grants: [{resource: Customer, class: data, levels: 1}]
        - create_scope: {org: acme, id: acme.spare, description: ""}
        - create_entity: {org: acme, id: warranty, name: Warranties}
        - create_control: {org: acme, name: Carts, description: "", scopes: [cart.cart_read]}
        - create_user_group: {org: acme, name: Staff, description: ""}
        - assign_controls: {org: acme, group: staff, verb: add, controls: [{bundle: BRANDS_VIEWER}]}
        - create_set:
            org: acme
            name: Spare
            description: ""
            grants: [{module: Administration/Stores, actions: V}]
        - create_role:
            {org: acme, id: spare, name: Spare, description: "", rights: [endpoint.ccadmin.getSite]}
      attachments:
        - exclusion:
            target: {org: acme}
            id: duties
            exclusion: {roles: [endpoint.ccadmin.executeExport, endpoint.ccadmin.getItemType]}
- change:
    put_issuer:
      org: acme
      issuer:
        id: login
        issuer: login
        audiences: [shop]
        algorithms: [EdDSA]
        subject: {user: sub}
        leeway-s: 30
        keys: {fixed: [{numbers: {ed25519: {x: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo}}}]}

# The admin has every administrative permission, but only in one zone. The service account is an
# owner, so that nothing but its mark limits it.
- change:
    compound:
      org: acme
      commands:
        - put_users:
            org: acme
            mode: create
            rows:
              - {id: adam, name: Adam, user_type: admin, places: {to: ["zone:north"]}}
              - {id: stan, name: Stan, places: {to: ["store:s1"]}}
              - {id: tess, name: Tess, places: {to: ["store:s1"]}}
              - {id: olga, name: Olga, places: {to: [org]}}
              - {id: ci, name: CI, user_type: owner}
              - {id: gone, name: Gone, places: {to: [org]}}
              - {id: left, name: Left, places: {to: [org]}}
        - suspend: {target: {user: [acme, gone]}}
        - create_set:
            org: acme
            name: Administration
            description: ""
            grants:
              - {module: Administration/Access controls, actions: VCEDA}
              - {module: Administration/Access groups, actions: VCEDA}
              - {module: Administration/Applications, actions: VCEDA}
              - {module: Administration/Audit, actions: VCEDA}
              - {module: Administration/Catalogue, actions: VCEDA}
              - {module: Administration/Permission sets, actions: VCEDA}
              - {module: Administration/Places, actions: VCEDA}
              - {module: Administration/Roles, actions: VCEDA}
              - {module: Administration/Scopes and entities, actions: VCEDA}
              - {module: Administration/Stores, actions: VCEDA}
              - {module: Administration/User groups, actions: VCEDA}
              - {module: Administration/Users, actions: VCEDA}
        - assign_sets:
            org: acme
            user: adam
            verb: add
            sets: [{bundle: Administration, places: ["zone:north"]}]
        - assign_sets:
            org: acme
            user: tess
            verb: add
            sets: [{bundle: loyalty-explore, places: ["store:s1"]}]
        - assign_members: {org: acme, group: staff, verb: add, users: [tess]}
        - assign_user_roles: {org: acme, user: olga, verb: add, roles: [{bundle: media}]}
      attachments:
        - set: {target: {user: [acme, ci]}, value: service_account}
- change: {remove: {target: {user: [acme, left]}}}
- change:
    assign_group_sets:
      {group: staff, verb: add, sets: [{bundle: membercare-explore, places: ["store:s1"]}]}

- change:
    compound:
      org: acme
      commands:
        - register_application: {org: acme, id: okta, name: Okta, kind: application, roles: []}
        - register_application: {org: acme, id: idle, name: Idle, kind: application, roles: []}
        - put_users: {org: acme, mode: create, rows: [{id: lina, name: Lina, places: {to: [org]}}]}
      attachments:
        - set: {target: {application: [acme, okta]}, value: {directory: {places: [org]}}}
        - set: {target: {application: [acme, idle]}, value: {directory: {places: [org]}}}
        - set: {target: {user: [acme, lina]}, value: {link: {directory: okta, user_name: lina}}}

- change: {create_user_group: {org: acme, name: Temps, description: ""}}
- change:
    put_users: {org: acme, mode: create, rows: [{id: lent, name: Lent, places: {to: ["store:s1"]}}]}
- change: {place_members: {group: temps, users: [lent], places: ["store:s3"], change: {add: {}}}}
- change:
    rule: [till, {set: {group: temps, allow: refund/issue, tests: [resource.amount in 0..50], at: [], except: [], bounds: {}}}]
- change: {rule: [till, {limit: {set: {place: "store:s3", bounds: {}, amount: "30"}}}]}
- change: {hours: ["store:s3", {set: {weekly: [Mon-Sat 08:00-20:00]}}]}

- change: {review: {create: {id: q4, place: "zone:north"}}}
- change: {review: {create: {id: q3, place: "store:s4"}}}
- change: {review: {close: {id: q3, undecided: [], is_last: true}}}

- key: operator
  change:
    create_credential: {id: operator-2, label: Key, secret: $secret, kind: operator}
- key: owner
  change:
    create_credential: {id: ann, label: Key, secret: $secret, kind: {user: {org: acme, user: ann}}}
- key: admin
  change:
    create_credential: {id: adam, label: Key, secret: $secret, kind: {user: {org: acme, user: adam}}}
- key: standard
  change:
    create_credential: {id: stan, label: Key, secret: $secret, kind: {user: {org: acme, user: stan}}}
- key: service_account
  change:
    create_credential: {id: ci, label: Key, secret: $secret, kind: {user: {org: acme, user: ci}}}
- key: other_owner
  change:
    create_credential: {id: rival, label: Key, secret: $secret, kind: {user: {org: rival, user: ann}}}
- key: enforcement_point
  change:
    create_credential: {id: gateway, label: Key, secret: $secret, kind: {enforcement_point: {org: acme}}}
- key: application
  change:
    register_application:
      org: acme
      id: erp
      name: ERP
      kind: application
      roles: [{bundle: endpoint.ccadmin.getSites}]
      key: {id: erp, secret: $secret}
- key: invitation
  change:
    invite: {org: acme, user: tess, id: invitation, secret: $secret, lasts_ms: 3600000}
- key: revoked
  change:
    create_credential: {id: old, label: Key, secret: $secret, kind: {user: {org: acme, user: ann}}}
- change:
    revoke_credential: {id: old}
- key: audit_role
  change:
    create_credential:
      {id: audit, label: Key, secret: $secret, kind: {application: {org: bailiwick.platform, application: audit}}}
- key: backup_role
  change:
    create_credential:
      {id: backup, label: Key, secret: $secret, kind: {application: {org: bailiwick.platform, application: backup}}}
- key: metrics_role
  change:
    create_credential:
      {id: metrics, label: Key, secret: $secret, kind: {application: {org: bailiwick.platform, application: metrics}}}

- by: owner
  change:
    break_glass: {org: acme, stores: [s2], group: Admin, lasts_ms: 3600000}
# `$schedule` is this schedule, and `$later` is a day ahead.
- by: admin
  change:
    schedule:
      create:
        due: $later
        time_zone: null
        command: {put_stores: {org: acme, mode: edit, rows: [{code: s2, name: Scheduled}]}}
# `$request` is this proposal.
- by: admin
  change:
    propose:
      org: acme
      command: {put_stores: {org: acme, mode: edit, rows: [{code: s2, name: Proposed}]}}
# `$revision` is this change.
- change:
    put_stores: {org: acme, mode: edit, rows: [{code: s1, name: Renamed}]}
