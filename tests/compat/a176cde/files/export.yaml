# Policy of org harbour at revision 22. Built-in groups and the platform's catalogue come with the org.
org:
  name: Harbour & Field
  default-group: POS
zones:
  north:
    name: North
resources:
  Customer: ""
  Points: ""
  Store: ""
  Task: ""
endpoints:
  "DELETE /v2/customers/{id}":
    name: Delete customer
    resource: Customer
  "DELETE /v2/points/{id}":
    name: Delete points
    resource: Points
  GET /v2/config/stores:
    name: Store settings
    resource: Store
    class: config
  "GET /v2/customers/{id}":
    name: Get customer
    resource: Customer
  "GET /v2/points/{id}":
    name: Get points
    resource: Points
  GET /v2/unmapped:
    name: Unmapped
  "GET /warranty/{tenant}/claims":
    scopes:
    - warranty.warranty_read
  POST /v2/customers/search:
    name: Search customers
    resource: Customer
    level: read
  "POST /v2/customers/{id}":
    name: Update customer
    resource: Customer
  POST /v2/tasks:
    name: Create task
    resource: Task
access-groups:
  kiosk:
    name: Kiosk
    grants:
      Customer:
        data: Read
      Points:
        data: Read+Write
scopes:
  orders.approve:
    own: true
entities:
  warranty: Warranties
access-controls:
  claims-desk:
    name: Claims desk
    scopes: # implied: warranty.warranty_readOwn
    - orders.approve
    - warranty.warranty_read
user-groups:
  service:
    name: Service
    audience: employee
    controls:
    - id: claims-desk
      at:
      - zone:north
roles:
  exporter:
    name: exporter
    rights:
    - endpoint.ccadmin.executeExport
stores:
  north-7:
    name: North 7
    zone: north
    group: kiosk
    tills:
      t1: {}
users:
  ada:
    name: ada
    type: owner
    audience: employee
  bob:
    name: Bob Example
    type: standard
    audience: employee
    places:
    - zone:north
    groups:
    - id: service
    permission-sets:
    - id: membercare-explore
      at:
      - zone:north
applications:
  erp:
    name: ERP
    type: application
    roles:
    - id: exporter
# End of the policy
