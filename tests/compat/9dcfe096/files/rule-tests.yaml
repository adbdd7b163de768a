tests:
  - subject: user:wes
    table: parcel
    do: release
    place: store:north-7
    properties: { resource: { value: 20 }, context: { device: { trusted: true } } }
    time: 2090-01-07T12:00:00Z
    expect: permit
  - subject: user:wes
    table: parcel
    do: release
    place: store:north-7
    properties: { resource.value: "20", context.device.trusted: true }
    deliberate: [resource.value]
    expect: deny
  # This test gets notes, because it reads the clock and has a property that no rule tests.
  - subject: user:pat
    table: drawer
    do: count
    place: store:north-7
    properties: { resource.colour: red }
    expect: permit
