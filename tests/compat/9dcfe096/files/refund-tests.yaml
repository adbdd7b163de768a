tests:
  - subject: user:lou
    table: payback
    do: issue
    place: store:north-7
    properties: {resource.amount: 20}
    expect: permit
