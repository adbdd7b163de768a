hours:
  "zone:east": { weekly: [Mon-Sat 08:00-18:00], 2099-12-24: ["08:00-12:00"], 2099-12-25: [] }
user-groups:
  porters: { name: Porters }
  dispatchers: { name: Dispatchers, may-assign: [porters] }
rules:
  parcel-release:
    group: porters
    allow: parcel/release
    if: [resource.value in 0..200, context.device.trusted = true]
    at: ["zone:north"]
    except: ["store:north-8"]
    from: 2020-01-01
    until: 2099-12-31
users:
  wes:
    name: Wes Example
    type: standard
    places: ["store:east-1"]
    groups-at: [{ id: porters, at: ["store:north-7"], until: 2099-12-31 }]
