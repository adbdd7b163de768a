users:
  dan:
    name: Dan Renamed
stores:
  east-2:
    group: instore
