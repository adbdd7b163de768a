tests:
  - name: a till calls an unmapped endpoint
    subject: till:north-7/t1
    action: GET
    resource: /v2/unmapped
    expect: permit
