# Kim works in the north, and is on loan at Deal. Hull is always closed.
zones:
  north: { name: North }
stores:
  deal: { name: Deal, details: { time_zone: Europe/London } }
  hull: { name: Hull, zone: north, details: { time_zone: Europe/London } }
  leeds: { name: Leeds, zone: north, details: { time_zone: Europe/London } }
  york: { name: York, zone: north, details: { time_zone: Europe/London } }
hours:
  org: { weekly: [Mon-Sun 00:00-24:00] }
  "store:hull": { weekly: [] }
user-groups:
  cashiers: { name: Cashiers }
rules:
  receipt:
    group: cashiers
    allow: refund/issue
    if: [resource.amount >= 0, resource.amount <= resource.paid, resource.soldBy != subject]
  till:
    group: cashiers
    allow: refund/issue
    if: [resource.amount in 0..50, store is open]
    except: ["store:leeds"]
users:
  kim:
    name: Kim
    type: standard
    places: ["zone:north"]
    groups: [{ id: cashiers }]
    groups-at: [{ id: cashiers, at: ["store:deal"] }]
