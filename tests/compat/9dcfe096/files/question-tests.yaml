tests:
  - subject: user:tia
    action: cash/pay-out
    place: store:north-7
    properties: { resource.amount: 20 }
    expect: permit
  - subject: till:north-7/t1
    action: GET /v2/customers/42
    expect: permit
  - subject: user:bob
    action: Member Care/Customer PII=view
    place: store:north-7
    expect: permit
