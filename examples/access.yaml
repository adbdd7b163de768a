# Policy tests for the demo organisation. Run them with `bailiwick --dev policy test examples/access.yaml`.
tests:
  - name: a till can create customers
    subject: till:north-7/t1
    action: POST
    resource: /v2/customers/42
    expect: permit
  - name: a till cannot create tasks
    subject: till:north-7/t1
    action: POST
    resource: /v2/tasks
    expect: deny
    reason: resource_none
  - name: a path with an encoded slash is malformed
    subject: till:north-7/t1
    action: POST
    resource: /v2/customers%2F42
    expect: deny
    reason: path_malformed
  - name: an unknown user has no access
    subject: user:nobody
    module: Member Care/Customer PII
    do: view
    expect: deny
    reason: subject_unknown
