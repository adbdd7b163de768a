stores:
  west-2:
    labels: { format: express }
