tests:
  - name: a till reads customers
    subject: till:north-7/t1
    action: GET
    resource: /v2/customers/42
    expect: permit
  - subject: user:nobody
    module: Member Care/Customer PII
    do: view
    place: store:north-7
    expect: deny
    reason: subject_unknown
