"""Programs that stand in for a controller, or for a neighbour on the network."""
