zones:
  pier: { name: Pier }
