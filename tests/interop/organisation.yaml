# The objects that the requests of the authorization test name, for schemathesis_hooks.py.
org:
  issuers:
    - id: login
      issuer: login
      audiences: [shop]
      algorithms: [EdDSA]
      subject: { user: sub }
      leeway-s: 30
      keys:
        fixed:
          - numbers: { ed25519: { x: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo } }
zones:
  north: { name: North }
  empty: { name: Empty }
concepts:
  empty: { name: Empty }
stores:
  s1: { name: One, zone: north, group: POS, tills: { t1: {} } }
  s2: { name: Two, zone: north }
  s3: { name: Three }
  s4: { name: Four }
resources:
  Customer: ""
  Spare: ""
endpoints:
  GET /spare: {}
  GET /v2/leads: { resource: Customer }
access-groups:
  kiosk: { name: Kiosk, grants: { Customer: { data: Read } } }
scopes:
  acme.spare: { description: "" }
entities:
  warranty: Warranties
access-controls:
  carts: { name: Carts, scopes: [cart.cart_read] }
user-groups:
  staff:
    name: Staff
    controls: [{ id: BRANDS_VIEWER }]
    permission-sets: [{ id: membercare-explore, at: [org] }]
  temps: { name: Temps }
rules:
  till: { group: temps, allow: refund/issue, if: [resource.amount in 0..50] }
limits:
  till: { "store:s3": [{ up-to: 30 }] }
hours:
  "store:s3": { weekly: [] }
permission-sets:
  spare: { name: Spare, grants: { Administration/Stores: V } }
roles:
  spare: { name: Spare, rights: [endpoint.ccadmin.getSite] }
exclusions:
  duties: { roles: [endpoint.ccadmin.executeExport, endpoint.ccadmin.getItemType] }
users:
  ci: { name: CI, type: owner, places: [org], service-account: true }
  gone: { name: Gone, type: standard, places: ["store:s1"] }
  lent: { name: Lent, type: standard, places: ["store:s1"] }
  lina: { name: Lina, type: standard, places: ["store:s1"] }
  olga: { name: Olga, type: standard, places: [org], roles: [{ id: media }] }
  stan: { name: Stan, type: standard, places: ["store:s1"] }
  tess:
    name: Tess
    type: standard
    places: ["store:s1"]
    groups: [{ id: staff }]
    permission-sets: [{ id: loyalty-explore, at: ["store:s1"] }]
applications:
  erp: { name: ERP, type: application, roles: [{ id: endpoint.ccadmin.getSites }] }
