zones:
  north: {name: The North}
  east: {name: East}
