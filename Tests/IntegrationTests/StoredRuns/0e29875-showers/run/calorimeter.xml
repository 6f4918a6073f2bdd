<Bins><Bin pid="11" name="electron">
  <Layer id="0" r_edges="0,5,10,30" n_bin_alpha="4"/>
  <Layer id="1" r_edges="0,5,10,30" n_bin_alpha="4"/>
  <Layer id="2" r_edges="0,5,10,30" n_bin_alpha="4"/>
</Bin></Bins>
